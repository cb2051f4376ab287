package consumer_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func declaring(types string) creation {
	return creation{Queue: jobs, Selector: every, Types: strings.Fields(types), HasTypes: true}
}

func (w world) hasTypes(want string) {
	w.t.Helper()
	equal(w.t, strings.Join(w.info().Types, " "), want)
}

// S-100
func TestRollingDeployAddsTypes(t *testing.T) {
	w := start(t, storetest.Options{})
	old := declaring("a")
	old.Window, old.HasWindow = 50, true
	equal(t, w.create(old), 0)
	w.append(area+"x", "a b")
	w.Fill(true)
	equal(t, w.create(declaring("a b")), 0)
	w.Fill(false)
	w.PowerCut(0)
	equal(t, w.create(old), 0)
	w.append(area+"x", "b c a")
	w.has("a b a")
	equal(t, w.info().Window, 50)
	equal(t, w.create(declaring("b a")), 0)
	w.logs(1, "a replica added types")
	w.logs(1, "added=1 position=2")
}

// S-100
func TestRejectedTypesChangeNothing(t *testing.T) {
	w := inMemory(t, func(l *bounds.Limits) { l.StreamConsumerFamilyBytesMax = 1500 })
	equal(t, w.create(declaring("a")), 0)
	equal(t, w.create(declaring("a b c d e")), wire.CodeStreamInvalidSetting)
	w.hasTypes("a")
}

// S-96, S-100
func TestWatchAddsTypesOnlyToOtherData(t *testing.T) {
	w := start(t, storetest.Options{})
	equal(t, w.create(declaring("a")), 0)
	var backup bytes.Buffer
	equal(t, w.Store.Backup(t.Context(), &backup), nil)
	watch := w.watching(wire.StreamConsumerStartFirst)
	watch.Types, watch.HasTypes, watch.Wait = []string{"a", "b"}, true, 0
	w.must(wire.TypeStreamWatchConsumer, watch, nil)
	w.hasTypes("a")
	w.Restore(backup.Bytes())
	w.must(wire.TypeStreamWatchConsumer, watch, nil)
	watch.Types = []string{"a"}
	w.must(wire.TypeStreamWatchConsumer, watch, nil)
	w.hasTypes("a b")
}
