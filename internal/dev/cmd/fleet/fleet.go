//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

const (
	workers   = 8
	cutOff    = 2 // the worker whose connections can become a black hole; it always has a proxy
	patience  = 2 * time.Minute
	lookAgain = 100 * time.Millisecond // at the broker, which sends no events
)

// leave is the order in which workers close: first one of each pair, whose rival takes over, then some rivals, whose routes become free.
var leave = [][]int{{0, 2, 4, 6}, {1, 5}, {3, 7}}

// fleet is a broker and its workers. Only the events of workers are read by other goroutines than its own.
type fleet struct {
	issuer  issuer
	written []*languages.Language // in which workers are written
	broker  *brokerproc.Broker
	workers []*worker
	proxies map[int]*proxy // by worker
	events  chan event
	reading sync.WaitGroup
	calm    time.Duration // when the last fault was over
	cut     gap
	handles []handle
}

// worker is a process with clients.
type worker struct {
	language string
	cmd      *exec.Cmd
	stdin    io.WriteCloser
	clients  []client
	since    time.Duration // sessions that were opened before have ended, whatever the clients know
	closed   bool          // it was asked to end, and its clients do not count any more
	ended    bool
	err      error // how it ended
}

// client is what its worker has reported.
type client struct {
	ready   bool
	changed time.Duration
	reason  string
	viewed  bool // it has answered the last question
	view    map[string]string
}

// run starts a broker and a fleet, lets the scenario happen and checks what comes of it.
func run(ctx context.Context, s scenario, written []*languages.Language, clients int, proxied bool) (err error) {
	dir, err := os.MkdirTemp("", "fitz-fleet-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	f := &fleet{
		issuer: issuer{dir: dir, keys: s.keys}, written: written, events: make(chan event, workers*clients), proxies: map[int]*proxy{},
	}
	defer f.end()
	if err := errors.Join(f.issuer.renew(), f.issuer.publish(), f.issuer.newToken(time.Time{})); err != nil {
		return err
	}
	if err := f.startBroker(ctx, s.unreadLog); err != nil {
		return err
	}
	f.calm = now()
	for i := range workers {
		if err := f.startWorker(i, clients, proxied || i%4 >= cutOff); err != nil {
			return err
		}
	}
	if !s.early {
		err = f.allReady(ctx)
	}
	if err == nil && s.fault != nil {
		err = s.fault(ctx, f)
	}
	if err == nil {
		err = f.allReady(ctx)
	}
	fmt.Printf("%s: %s\n", s.name, f.times())
	ready := f.ready()
	for _, closing := range leave {
		if err == nil {
			err = f.viewsAgree(ctx)
		}
		err = errors.Join(err, f.closeWorkers(ctx, closing))
	}
	err = errors.Join(err, f.brokerEmpties(ctx), checkHandles(f.handles, f.cut))
	fmt.Printf("%d of %d ready\n", ready, workers*clients)
	return err
}

// end ends everything that was started.
func (f *fleet) end() {
	for _, w := range f.workers {
		_ = w.cmd.Process.Kill() // most have ended
		_ = w.stdin.Close()
	}
	for _, p := range f.proxies {
		p.end()
	}
	go func() {
		f.reading.Wait()
		close(f.events)
	}()
	for range f.events { // so that no reader waits
	}
	if f.broker != nil {
		f.broker.Close()
	}
}

func (f *fleet) startBroker(ctx context.Context, unreadLog bool) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	command := []string{filepath.Join(filepath.Dir(self), "fitzd")}
	if unreadLog { // its reader ends with the first line
		command = append([]string{"bash", "-c", `exec "$0" "$@" 2> >(head -n 1)`}, command...)
	}
	f.broker, err = brokerproc.Start(ctx, brokerproc.Options{
		Command:      command,
		Tokens:       f.issuer.settings(),
		StartTimeout: patience, // the clients of a fleet leave it little of the processor
	})
	return err
}

// language returns in which language a worker is written. Each language is there, rivals have different ones where that can
// be, and of two languages each has workers over TCP and WebSocket, with a proxy and without.
func language(written []*languages.Language, number int) *languages.Language {
	return written[(number+number/2+number/4)%len(written)]
}

func (f *fleet) startWorker(number, clients int, proxied bool) error {
	w := &worker{clients: make([]client, clients)}
	address, format := f.broker.Address(brokerproc.TokenTCP), "fitz://%s"
	if number%2 == 1 {
		address, format = f.broker.Address(brokerproc.TokenHTTP), "ws://%s/ws"
	}
	if proxied {
		p, err := newProxy(address)
		if err != nil {
			return err
		}
		f.proxies[number], address = p, p.Addr().String()
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	l := language(f.written, number)
	command := l.Fleet
	if l.Name == languages.Go {
		command = []string{self, workerCommand}
	}
	w.language = l.Name
	command = slices.Concat(command, []string{
		fmt.Sprintf(format, address), f.issuer.tokenFile(), strconv.Itoa(number), strconv.Itoa(clients),
	})
	w.cmd = exec.Command(command[0], command[1:]...)
	w.cmd.Stderr = os.Stderr
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if w.stdin, err = w.cmd.StdinPipe(); err != nil {
		return err
	}
	if err := w.cmd.Start(); err != nil {
		return err
	}
	f.workers = append(f.workers, w)
	f.reading.Go(func() {
		err := f.read(number, clients, out)
		if err != nil {
			_ = w.cmd.Process.Kill()
		}
		f.events <- event{Event: eventEnded, worker: number, err: errors.Join(err, w.cmd.Wait())}
	})
	return nil
}

// read sends the events of a worker until it ends. Its error is that of a line that is none.
func (f *fleet) read(number, clients int, out io.Reader) error {
	for lines := json.NewDecoder(out); ; {
		e := event{worker: number}
		switch err := lines.Decode(&e); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case e.Client < 0 || e.Client >= clients || e.Event == eventHeld && e.Lease == nil:
			return fmt.Errorf("bad event %+v", e)
		}
		f.events <- e
	}
}

// take keeps what an event reports.
func (f *fleet) take(e event) {
	w := f.workers[e.worker]
	if e.Event == eventEnded {
		w.ended = true
		if e.err == nil && !w.closed {
			e.err = errors.New("it ended by itself")
		}
		if e.err != nil {
			w.err = fmt.Errorf("worker %d in %s: %w", e.worker, w.language, e.err)
		}
		return
	}
	c := &w.clients[e.Client]
	switch e.Event {
	case eventReady, eventLost:
		c.ready, c.changed, c.reason = e.Event == eventReady, e.At, e.Reason
	case eventHeld:
		e.Lease.worker = e.worker
		f.handles = append(f.handles, *e.Lease)
	case eventView:
		c.viewed, c.view = true, e.View
	}
}

// await takes events until done reports true. It returns false when that does not come in time.
func (f *fleet) await(ctx context.Context, limit time.Duration, done func() bool) bool {
	over := time.NewTimer(limit)
	defer over.Stop()
	for !done() {
		select {
		case e := <-f.events:
			f.take(e)
		case <-over.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// pass lets time go by.
func (f *fleet) pass(ctx context.Context, d time.Duration) {
	f.await(ctx, d, func() bool { return false })
}

// each calls fn with every client that counts.
func (f *fleet) each(fn func(*worker, int, *client)) {
	for _, w := range f.workers {
		for i := range w.clients {
			if !w.closed {
				fn(w, i, &w.clients[i])
			}
		}
	}
}

func (w *worker) isReady(c *client) bool { return c.ready && c.changed > w.since && !w.ended }

// ready returns how many clients have a session.
func (f *fleet) ready() (n int) {
	f.each(func(w *worker, _ int, c *client) {
		if w.isReady(c) {
			n++
		}
	})
	return n
}

// allReady waits until every client has a session.
func (f *fleet) allReady(ctx context.Context) error {
	all := 0
	f.each(func(*worker, int, *client) { all++ })
	if f.await(ctx, patience, func() bool { return f.ready() == all }) {
		return nil
	}
	reasons := map[string]int{}
	f.each(func(w *worker, _ int, c *client) {
		if !w.isReady(c) {
			reasons[c.reason]++
		}
	})
	return fmt.Errorf("%d of %d clients are ready after %v; the others: %v", f.ready(), all, patience, reasons)
}

// times returns how long after the last fault parts of the clients were ready.
func (f *fleet) times() string {
	var after []time.Duration
	f.each(func(w *worker, _ int, c *client) {
		after = append(after, math.MaxInt64)
		if w.isReady(c) {
			after[len(after)-1] = max(c.changed-f.calm, 0)
		}
	})
	slices.Sort(after)
	var parts []string
	for _, percent := range []int{50, 99, 100} {
		part := "never"
		if d := after[(len(after)*percent+99)/100-1]; d < math.MaxInt64 {
			part = "after " + d.Round(time.Millisecond).String()
		}
		parts = append(parts, fmt.Sprintf("%d %% ready %s", percent, part))
	}
	return strings.Join(parts, ", ")
}

// viewsAgree waits until every route is held that a client wants, and every observer shows what a listing of the broker shows. It ends
// before all observers have listed again by themselves, which would hide that they missed a change.
func (f *fleet) viewsAgree(ctx context.Context) error {
	pairs := map[int]bool{}
	for i, w := range f.workers {
		if !w.closed {
			pairs[i/2] = true
		}
	}
	var differ int
	for deadline := now() + fitz.DefaultReconcileMax/2; now() < deadline && ctx.Err() == nil; f.pass(ctx, lookAgain) {
		listing, err := f.listing(ctx)
		if err != nil {
			return err
		}
		f.each(func(_ *worker, _ int, c *client) { c.viewed = false })
		for _, w := range f.workers {
			if !w.closed {
				_, _ = io.WriteString(w.stdin, "\n") // an error is seen at the end of the worker
			}
		}
		differ = 0
		all := f.await(ctx, patience, func() bool {
			missing := false
			f.each(func(_ *worker, _ int, c *client) { missing = missing || !c.viewed })
			return !missing
		})
		f.each(func(_ *worker, i int, c *client) {
			if len(listing[i]) != len(pairs) || !maps.Equal(c.view, listing[i]) {
				differ++
			}
		})
		if all && differ == 0 {
			return nil
		}
	}
	return fmt.Errorf("%d observers differ from the listing, or a route is not held", differ)
}

// listing returns what the broker shows of the routes of each client, in the words of a view.
func (f *fleet) listing(ctx context.Context) (map[int]map[string]string, error) {
	var answer adminapi.Leases
	query := url.Values{"family": {"1"}, "selector": {"lease://fleet/**"}}
	if err := f.ask(ctx, settings.AdminPathLeases+"?"+query.Encode(), &answer); err != nil {
		return nil, err
	}
	listing := map[int]map[string]string{}
	for _, lease := range answer.Leases {
		var client, pair int
		if _, err := fmt.Sscanf(lease.Route, routeFormat, &client, &pair); err != nil {
			return nil, fmt.Errorf("%s: %w", lease.Route, err)
		}
		if listing[client] == nil {
			listing[client] = map[string]string{}
		}
		listing[client][lease.Route] = lease.OwnerID + " " + lease.HolderIncarnation
	}
	return listing, nil
}

// ask asks the admin interface.
func (f *fleet) ask(ctx context.Context, path string, answer any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+f.broker.Address(brokerproc.Admin)+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}

// closeWorkers ends workers in order.
func (f *fleet) closeWorkers(ctx context.Context, numbers []int) error {
	for _, i := range numbers {
		f.workers[i].closed = true
		_ = f.workers[i].stdin.Close()
	}
	var errs []error
	for _, i := range numbers {
		if w := f.workers[i]; f.await(ctx, patience, func() bool { return w.ended }) {
			errs = append(errs, w.err)
		} else {
			errs = append(errs, fmt.Errorf("worker %d does not end", i))
		}
	}
	return errors.Join(errs...)
}

// brokerEmpties waits until the broker keeps nothing of the clients.
func (f *fleet) brokerEmpties(ctx context.Context) error {
	var left string
	for deadline := now() + patience; now() < deadline && ctx.Err() == nil; f.pass(ctx, lookAgain) {
		var status adminapi.Status
		if err := f.ask(ctx, settings.AdminPathStatus, &status); err != nil {
			return err
		}
		left = fmt.Sprintf("%+v %+v", status.Sessions, status.Families)
		if status.Sessions == (adminapi.Sessions{}) && !slices.ContainsFunc(status.Families, func(f adminapi.Family) bool {
			return f != adminapi.Family{Family: f.Family}
		}) {
			return nil
		}
	}
	return fmt.Errorf("the broker keeps %s", left)
}

// restart kills the broker and starts it again after that time.
func (f *fleet) restart(ctx context.Context, down time.Duration) error {
	if err := f.broker.Kill(); err != nil {
		return err
	}
	for _, w := range f.workers {
		w.since = now()
	}
	f.pass(ctx, down)
	err := f.broker.Restart(ctx)
	f.calm = now()
	return err
}

// blackHole cuts a worker off.
func (f *fleet) blackHole() {
	f.proxies[cutOff].blackHole()
	f.calm = now()
	f.cut = gap{worker: cutOff, at: f.calm}
	f.workers[cutOff].since = f.calm
}
