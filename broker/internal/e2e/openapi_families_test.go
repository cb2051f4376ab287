package e2e_test

import (
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// checkFamilies moves a family, and gets each error of those paths.
func (d *described) checkFamilies() {
	const freeze, thaw, drop = settings.AdminPathFamilyFreeze, settings.AdminPathFamilyThaw, settings.AdminPathFamilyDrop
	const exportPath, importPath, target = settings.AdminPathFamilyExport, settings.AdminPathFamilyImport, "?number=1"
	all, w := []string{freeze, thaw, drop, exportPath, importPath}, newControlled(d.t)
	client := w.signIn(w.jwt("dev", "app", "", time.Hour, "queue://**"))
	enqueueCopies(d.t, client, 1, wire.QueueEnqueueRequest{Route: jobQueue})
	_ = client.Conn.Close() // so that the freeze need not wait for it
	export := w.expect(http.StatusOK, rootToken, exportPath+target)
	d.check(exportPath, w.request(rootToken, exportPath+target), false)
	d.check(thaw, w.request(rootToken, thaw+target), false)
	d.check(freeze, w.request(rootToken, freeze+target), false)
	d.check(drop, w.request(rootToken, drop+target), false)
	d.check(importPath, w.request(rootToken, importPath+target), false)

	body, feed := io.Pipe()
	answered := make(chan *http.Response, 1)
	go func() {
		request, _ := http.NewRequest(http.MethodPost, "http://"+adminAddress(w.Broker)+importPath+target, io.MultiReader(strings.NewReader(export), body))
		request.Header.Set("Authorization", "Bearer "+rootToken)
		response, _ := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
		answered <- response
	}()
	eventually(d.t, "the import", func() bool { return w.Status().Tenants[0].Importing })
	for _, path := range all {
		d.check(path, w.request(rootToken, path+target), true)
		d.check(path, w.request(rootToken, path), true)
	}
	_ = feed.Close() // a pipe's does not fail
	d.check(importPath, <-answered, false)

	w.Close()
	without, err := broker.Start(d.t.Context(), w.config, broker.WithDisk(func() (store.Engine, error) { return nil, store.ErrUnwritable }))
	if err != nil {
		d.t.Fatal(err)
	}
	defer without.Close()
	w.Broker = without
	for _, path := range all {
		d.check(path, w.request(rootToken, path+target), false)
	}
}
