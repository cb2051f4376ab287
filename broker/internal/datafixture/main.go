// Command datafixture writes the missing fixtures of a data format with the programs in a folder:
//
//	go run ./broker/internal/datafixture bin [RELEASE]
//
// It adds testdata/format-N, where N is the format that those programs write:
//
//	closed.tar.gz  a data directory that was closed cleanly
//	killed.tar.gz  one whose broker was killed, with data in the log and work in flight
//	backup.gz      what fitz backup wrote
//	contents.txt   what all three hold, derived from the requests and not from the stored bytes
//
// It also adds testdata/cluster-N, with a contents.txt of its own:
//
//	nodes.tar.gz   the directories of three nodes: two killed, and one closed earlier
//	members.txt    the ids of the cluster and its nodes
//
// With the version of a release it adds testdata/export-RELEASE, also with a contents.txt:
//
//	family-N.gz    the export of each family
//
// The tests of this package open every fixture with today's broker (ST-12). A fixture that exists is
// kept. Writing one takes up to two minutes, because a schedule has to fire.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const fixtures = "broker/internal/datafixture/testdata"

// firstClusterFormat is the data format of the first release with clusters.
const firstClusterFormat = 5

func main() {
	if len(os.Args) < 2 || len(os.Args) > 3 || strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintln(os.Stderr, "usage: go run ./broker/internal/datafixture FOLDER_WITH_FITZD_AND_FITZ [RELEASE]")
		os.Exit(2)
	}
	if err := run(os.Args[1], strings.Join(os.Args[2:], "")); err != nil {
		fmt.Fprintln(os.Stderr, "datafixture:", err)
		os.Exit(1)
	}
}

func run(bin, release string) (err error) {
	defer catch(&err)
	if _, err := os.Stat(fixtures); err != nil {
		return fmt.Errorf("run this from the root of the repository: %w", err)
	}
	bin = must(filepath.Abs(bin))
	work := must(os.MkdirTemp("", "datafixture"))
	defer os.RemoveAll(work)

	probe := filepath.Join(work, "probe")
	startProcess(bin, probe).kill()
	var format int
	must(fmt.Sscanf(string(must(os.ReadFile(filepath.Join(probe, "VERSION")))), "fitz data %d", &format))
	addFixture(fmt.Sprint("format-", format), bin, work, writeSingle)
	if format >= firstClusterFormat {
		addFixture(fmt.Sprint("cluster-", format), bin, work, writeCluster)
	}
	if release != "" {
		addFixture("export-"+release, bin, work, writeExports)
	}
	return nil
}

// addFixture stores the files that write returns, unless the fixture exists.
func addFixture(name, bin, work string, write func(bin, work string, w *workload) map[string][]byte) {
	target := filepath.Join(fixtures, name)
	if _, err := os.Stat(target); err == nil {
		fmt.Println("kept", target)
		return
	}
	w := newWorkload()
	files := write(bin, work, w)
	w.checkSameMinute()
	writer := strings.TrimSpace(string(must(exec.Command(filepath.Join(bin, "fitzd"), "version").Output())))
	files["contents.txt"] = []byte(w.contents(writer))
	check(os.Mkdir(target, 0o755))
	for name, content := range files {
		check(os.WriteFile(filepath.Join(target, name), content, 0o644))
	}
	fmt.Println("wrote", target)
}

// startFilled returns a single broker that has run the workload.
func startFilled(bin, dir string, w *workload) *process {
	p, filled := startProcess(bin, dir), false
	defer func() {
		if !filled {
			p.kill()
		}
	}()
	w.files = writeFiles(p.site, fileFamilies[0])
	w.each(p.site, (*family).writeFirst)
	p.stop() // the next start moves the log into table files
	p = startProcess(bin, dir)
	w.finish(p.site)
	w.acquireLeases() // last, because a horizon goes with its holders. The next lifetime is too short to lower it
	filled = true
	return p
}

// writeSingle returns the directories and the backup of a single broker.
func writeSingle(bin, work string, w *workload) map[string][]byte {
	dir := filepath.Join(work, "data")
	p := startFilled(bin, dir, w)
	defer func() { p.kill() }()
	files := map[string][]byte{"backup.gz": compress(p.backup())}
	p.kill()
	files["killed.tar.gz"] = compress(pack(dir))

	p = startProcess(bin, dir)
	w.each(p.site, (*family).writeAndDelete)
	p.stop()
	files["closed.tar.gz"] = compress(pack(dir))
	return files
}

// failure ends a run. Every error here is final, so the steps panic with it instead of returning it.
type failure struct{ error }

func check(err error) {
	if err != nil {
		panic(failure{err})
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// catch turns a failure into an error.
func catch(err *error) {
	switch cause := recover().(type) {
	case nil:
	case failure:
		*err = cause.error
	default:
		panic(cause)
	}
}
