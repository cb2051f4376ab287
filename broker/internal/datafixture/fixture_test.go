package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/backup"
)

// ST-12: every format has a fixture, and today's broker finds all of its contents and nothing else.
//
//fitz:tier bulky
func TestFixturesOpenWhole(t *testing.T) {
	formats := store.Formats()
	if found := must(filepath.Glob("testdata/format-*")); len(found) > formats.Latest() {
		t.Errorf("there are %d fixtures and only %d formats", len(found), formats.Latest())
	}
	for format := 1; format <= formats.Latest(); format++ {
		fixture := fmt.Sprint("testdata/format-", format)
		if _, err := os.Stat(fixture); err != nil {
			t.Errorf("format %d has no fixture; run ./task build && go run ./broker/internal/datafixture bin", format)
			continue
		}
		for _, name := range []string{"closed.tar.gz", "killed.tar.gz", "backup.gz"} {
			t.Run(fmt.Sprint(format, "/", name), func(t *testing.T) {
				defer failOnError(t)
				dir, content := filepath.Join(t.TempDir(), "data"), decompress(filepath.Join(fixture, name))
				if name == "backup.gz" {
					expectEveryTable(t, content, format)
					check(os.WriteFile(dir+".backup", content, 0o600))
					restore(nil, dir)
				} else {
					unpack(content, dir)
					expectFormat(t, dir, format)
					fitzd(nil, "check", dir)
				}
				expectContents(t, nil, dir, fixture)
				expectFormat(t, dir, formats.Latest())
			})
		}
	}
}

// ST-10, ST-11: fitzd migrates at its start and in restore. The first test format garbles every
// message body and the second repairs it, so the contents are right only if both ran once.
func TestFixturesSurviveAMigration(t *testing.T) {
	rewrite := func(change func([]byte) []byte) store.Format {
		return store.Format{Steps: []store.Step{{Name: "bodies", Table: store.QueueBodies, Convert: func(e *store.Edit, key, value []byte) error {
			e.Set(key, change(value))
			return nil
		}}}}
	}
	formats := append(store.Formats(),
		rewrite(func(body []byte) []byte { return append([]byte{'!'}, body...) }),
		rewrite(func(body []byte) []byte { return body[1:] }))
	defer failOnError(t)
	const fixture = "testdata/format-1"
	killed, restored := filepath.Join(t.TempDir(), "killed"), filepath.Join(t.TempDir(), "restored")
	unpack(decompress(fixture+"/killed.tar.gz"), killed)
	fitzd(formats, "check", killed)
	expectFormat(t, killed, 1)
	check(os.WriteFile(restored+".backup", decompress(fixture+"/backup.gz"), 0o600))
	if log := restore(formats, restored); !strings.Contains(log, "migration finished") {
		t.Errorf("the restore has logged no migration:\n%s", log)
	}
	for _, dir := range []string{killed, restored} {
		expectContents(t, formats, dir, fixture)
		expectFormat(t, dir, formats.Latest())
	}
}

// restore makes a directory of the backup next to it, and returns the log. It then erases the time of the restore, which the
// clocks of these tests never reach. So leases wait only for their stored horizons, and only stored rows raise the counters.
func restore(formats store.History, dir string) (log string) {
	log = fitzd(formats, "restore", dir+".backup", dir)
	limits := bounds.Default()
	engine := must(disk.Open(disk.Options{Dir: dir, Limits: &limits, Formats: formats, Fail: check}))
	check(engine.Apply([]store.Batch{store.Restored(time.Unix(0, 0))}, true))
	check(engine.Close())
	return log
}

func failOnError(t *testing.T) {
	switch cause := recover().(type) {
	case nil:
	case failure:
		t.Fatal(cause.error)
	default:
		panic(cause)
	}
}

func expectFormat(t *testing.T, dir string, format int) {
	t.Helper()
	if text := must(os.ReadFile(filepath.Join(dir, "VERSION"))); !bytes.HasPrefix(text, fmt.Appendf(nil, "fitz data %d\n", format)) {
		t.Errorf("want format %d, found %q", format, text)
	}
}

func expectEveryTable(t *testing.T, content []byte, format int) {
	t.Helper()
	r, missing := must(backup.NewReader(bytes.NewReader(content))), store.Formats().Written(format)
	check(r.Each(func(key, _ []byte) error {
		missing = slices.DeleteFunc(missing, func(t store.Table) bool { return t == store.Table(key[0]) })
		return nil
	}))
	if r.Format != format || len(missing) > 0 {
		t.Errorf("the backup has format %d, and no row in the tables %q; extend workload.go", r.Format, missing)
	}
}

// readContents returns the facts and the header of a fixture's contents.txt.
func readContents(fixture string) (lines []string, written time.Time, highestID uint64) {
	lines = strings.Split(strings.TrimSpace(string(must(os.ReadFile(filepath.Join(fixture, "contents.txt"))))), "\n")
	must(fmt.Sscanf(lines[2], "highest message id %d", &highestID))
	return lines[3:], must(time.Parse(time.RFC3339, strings.TrimPrefix(lines[1], "written "))), highestID
}

// expectContents compares a directory with contents.txt. It starts a broker at each probe.
func expectContents(t *testing.T, formats store.History, dir, fixture string) {
	t.Helper()
	want, written, highestID := readContents(fixture)

	found, messages := make([]facts, len(familyNumbers)), make([][]*message, len(familyNumbers))
	var got []string
	for _, probe := range probes {
		// Two minutes early, so that the first broker shows which minute was claimed.
		serve(formats, dir, written.Add(probe-2*time.Minute), func(s site) {
			for i, number := range familyNumbers {
				c := s.dial(number)
				if probe == 0 {
					found[i].number = number
					c.readKV(&found[i])
					c.readStreams(&found[i])
					c.readSchedules(&found[i])
					messages[i] = c.readDeadLetters()
				}
				c.readJobs(&found[i], probe)
				messages[i] = append(messages[i], c.readReadyMessages(probe)...)
			}
			if probe == 0 {
				got = append(got, readDomainRows(s)...)
			}
			for _, number := range fileFamilies {
				if probe == 0 {
					got = append(got, readFiles(s, number)...)
				}
			}
			if probe == 0 {
				got = slices.Concat(got, readControl(s), readSharing(s), readPassing(s), readSteering(s), readFlows(s), readStates(s),
					readHistory(s), readResults(s), readJournals(s), readLives(s), readRevocations(s), readFrozen(s))
			}
			if probe == probes[len(probes)-1] {
				c := s.dial(familyNumbers[0])
				defer c.close()
				if id := c.enqueue("queue://acme/app/main", nil, 0); id <= highestID {
					t.Errorf("a new message has the id %d, and %d was in use", id, highestID)
				}
			}
		})
	}
	readLeases(dir, want, found)
	fitzd(formats, "check", dir)

	for i := range found {
		found[i].addMessages(messages[i])
		got = append(got, found[i].lines...)
	}
	if joinLines(got) == joinLines(want) {
		return
	}
	t.Errorf("found %d facts, which differ from the %d in %s/contents.txt", len(got), len(want), fixture)
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Log("missing:    " + line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Log("unexpected: " + line)
		}
	}
}

// fitzd runs a command that must succeed, and returns its log.
func fitzd(formats store.History, args ...string) string {
	var log bytes.Buffer
	p := program.Program{Name: "fitzd", Formats: formats}
	if code := p.Run(args, environment, io.Discard, &log, nil); code != program.ExitDone {
		check(fmt.Errorf("fitzd %s: exit status %d\n%s", args[0], code, &log))
	}
	return log.String()
}

// serve runs a broker, whose clock stands at a time, while use runs.
func serve(formats store.History, dir string, wall time.Time, use func(site)) {
	var log bytes.Buffer
	started, exited, signals := make(chan site, 1), make(chan int, 1), make(chan os.Signal, 2)
	manual := clock.NewManual(wall)
	p := program.Program{Name: "fitzd", Formats: formats, Options: []broker.Option{broker.WithClock(manual)}}
	p.Started = func(b *broker.Broker) func() {
		started <- b.Addresses()
		return func() {}
	}
	go func() { exited <- p.Run(brokerArgs(dir, 1), environment, io.Discard, &log, signals) }()
	select {
	case code := <-exited:
		check(fmt.Errorf("fitzd: exit status %d\n%s", code, &log))
	case s := <-started:
		defer func() {
			signals <- os.Interrupt
			await("the exit of fitzd", func() bool {
				manual.Advance(time.Second) // a drain has timers
				return len(exited) > 0
			})
		}()
		use(s)
	}
}

func decompress(name string) []byte {
	return must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(name)))))))
}

func unpack(content []byte, dir string) {
	for archive := tar.NewReader(bytes.NewReader(content)); ; {
		file, err := archive.Next()
		if err == io.EOF {
			return
		}
		check(err)
		name := filepath.Join(dir, must(filepath.Localize(file.Name)))
		check(os.MkdirAll(filepath.Dir(name), 0o700))
		check(os.WriteFile(name, must(io.ReadAll(archive)), 0o600))
	}
}
