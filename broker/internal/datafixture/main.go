// Command datafixture writes the fixture of a data format with the programs in a folder:
//
//	go run ./broker/internal/datafixture bin
//
// It adds testdata/format-N, where N is the format that those programs write:
//
//	closed.tar.gz  a data directory that was closed cleanly
//	killed.tar.gz  one whose broker was killed, with data in the log and work in flight
//	backup.gz      what fitz backup wrote
//	contents.txt   what all three hold, derived from the requests and not from the stored bytes
//
// The tests of this package open every fixture with today's broker (ST-12). A fixture is never
// replaced. Writing one takes up to two minutes, because a schedule has to fire.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const fixtures = "broker/internal/datafixture/testdata"

func main() {
	if len(os.Args) != 2 || strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintln(os.Stderr, "usage: go run ./broker/internal/datafixture FOLDER_WITH_FITZD_AND_FITZ")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "datafixture:", err)
		os.Exit(1)
	}
}

func run(bin string) (err error) {
	defer catch(&err)
	if _, err := os.Stat(fixtures); err != nil {
		return fmt.Errorf("run this from the root of the repository: %w", err)
	}
	bin = must(filepath.Abs(bin))
	work := must(os.MkdirTemp("", "datafixture"))
	defer os.RemoveAll(work)
	dir := filepath.Join(work, "data")

	p := startProcess(bin, dir)
	defer func() { p.kill() }()
	var format int
	must(fmt.Sscanf(string(must(os.ReadFile(filepath.Join(dir, "VERSION")))), "fitz data %d", &format))
	target := filepath.Join(fixtures, fmt.Sprint("format-", format))
	if _, err := os.Stat(target); err == nil {
		return fmt.Errorf("%s exists, and a fixture is never replaced", target)
	}

	w := newWorkload()
	w.files = writeFiles(p.site, fileFamilies[0])
	w.each(p.site, (*family).writeFirst)
	p.stop() // the next start moves the log into table files
	w.writeLeases(dir)
	p = startProcess(bin, dir)
	w.files = append(w.files, writeFiles(p.site, fileFamilies[1])...)
	w.each(p.site, (*family).writeSecond)
	w.awaitOccurrence(p.site)
	w.each(p.site, (*family).leaveInFlight)
	w.each(p.site, (*family).leaveUploadInFlight)
	files := map[string][]byte{"backup.gz": compress(p.backup())}
	p.kill()
	files["killed.tar.gz"] = compress(pack(dir))

	p = startProcess(bin, dir)
	w.each(p.site, (*family).writeAndDelete)
	p.stop()
	files["closed.tar.gz"] = compress(pack(dir))
	w.checkSameMinute()

	writer := strings.TrimSpace(string(must(exec.Command(filepath.Join(bin, "fitzd"), "version").Output())))
	files["contents.txt"] = []byte(w.contents(writer))
	check(os.Mkdir(target, 0o755))
	for name, content := range files {
		check(os.WriteFile(filepath.Join(target, name), content, 0o644))
	}
	fmt.Println("wrote", target)
	return nil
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
