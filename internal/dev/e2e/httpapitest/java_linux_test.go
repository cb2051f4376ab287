//go:build openapitools

package httpapitest

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/endpoints"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/releases"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const (
	generatorVersion = "7.27.0"
	// quickJVM leaves out the optimizing compiler, which costs a short run more than it saves.
	quickJVM = "-XX:TieredStopAtLevel=1"
)

// generateClient builds the client that the guide recommends, and returns its class path.
func (r *rig) generateClient(document string) string {
	maven := testtool.Require(r, "mvn")
	tool := testtool.Downloads(r, "openapi-generator-"+generatorVersion, func(dir string) *exec.Cmd {
		return exec.Command(maven, "-B", "-q", "dependency:copy", "-DoutputDirectory="+dir,
			"-Dartifact=org.openapitools:openapi-generator-cli:"+generatorVersion)
	})
	file := filepath.Join(r.Dir, "openapi.json")
	r.must(os.WriteFile(file, []byte(document), 0o600))
	client := testtool.Downloads(r, fmt.Sprintf("java-client-%s-%.8x", generatorVersion, sha256.Sum256([]byte(document))), func(dir string) *exec.Cmd {
		const build = `java -jar "$0" generate -i "$1" -g java --library native -o "$2" &&
			mvn -B -q -f "$2" compile dependency:copy-dependencies -DincludeScope=compile`
		cmd := exec.Command("sh", "-c", build, filepath.Join(tool, "openapi-generator-cli-"+generatorVersion+".jar"), file, dir)
		cmd.Env = append(os.Environ(), "JDK_JAVA_OPTIONS="+quickJVM)
		return cmd
	})
	return client + "/target/classes:" + client + "/target/dependency/*"
}

// releasedDocument returns the OpenAPI document of the last release.
func (r *rig) releasedDocument() string {
	last, err := releases.Last(root)
	r.must(err)
	document, err := exec.Command("git", "show", last.Commit+":generated/go/endpoints/openapi.json").Output()
	r.must(err)
	return string(document)
}

// java is a broker, and the Java programs on one generated client.
type java struct {
	*rig
	base, classes string
	jobs          *fitz.QueueClient
}

func TestJava(t *testing.T) {
	for _, release := range []string{"current", "released"} {
		t.Run(release, func(t *testing.T) {
			r, document := newRig(t, 1), endpoints.OpenAPI
			if release != "current" {
				document = r.releasedDocument()
			}
			j := java{rig: r, classes: r.generateClient(document) + ":classes", base: r.startSingle(), jobs: r.queues()}
			sources, err := filepath.Glob(r.absolute(root + "tools/examples/java/*.java"))
			r.must(err)
			r.run("javac", append(sources, r.absolute("testdata/Jobs.java"),
				"-J"+quickJVM, "--release", "25", "-Xlint:all,-path", "-Werror", "-cp", j.classes, "-d", "classes")...)

			j.shareJobsWithPythonAndGo()
			worker, lines := j.startWorker("-Dreservation=4", "-Dgrace=0")
			long := j.send("render", "6") // longer than its reservation
			j.sendFiles()
			j.failWithATrace()
			j.expectResult(j.jobs, javaQueues+"render", long, "rendered in attempt 1")
			j.cancel(lines)
			j.runFlow(lines)
			j.stopAfterGrace(worker, lines)
			j.stopWithinGrace()
			j.freeSlotsWithoutRoom()
		})
	}
}

func TestJavaSnippetIsFromTheExample(t *testing.T) {
	r := &rig{T: t}
	words := func(path string) string {
		text, err := os.ReadFile(root + path)
		r.must(err)
		return strings.Join(strings.Fields(string(text)), " ")
	}
	_, snippet, _ := strings.Cut(words("docs/guides/http-workers.md"), "```java")
	snippet, _, found := strings.Cut(snippet, "```")
	if !found || !strings.Contains(words("tools/examples/java/Example.java"), snippet) {
		t.Errorf("the example lacks %q", snippet)
	}
}

const javaQueues = "queue://acme/java/"

func (j java) arguments(more ...string) []string {
	return append([]string{quickJVM, "-cp", j.classes}, more...)
}

func (j java) send(queue, body string) uint64 {
	id, err := j.jobs.Send(j.ctx, javaQueues+queue, []byte(body), &fitz.SendOptions{KeepFinished: new(time.Hour)})
	j.must(err)
	return id
}

// awaitJob waits until a job's record fits.
func (j java) awaitJob(queue string, id uint64, fits func(fitz.QueueJobRecord) bool) {
	j.Helper()
	j.must(j.Await(j.ctx, func() error {
		job, err := j.jobs.Get(j.ctx, javaQueues+queue, id, nil)
		if err == nil && !fits(job) {
			err = fmt.Errorf("the job is %+v", job)
		}
		return err
	}))
}

// startWorker returns the example's process and its output, which ends after two minutes at the latest.
func (j java) startWorker(properties ...string) (*exec.Cmd, *bufio.Scanner) {
	cmd := j.command("java", j.arguments(append(properties, "Example", j.base)...)...)
	output, input, err := os.Pipe()
	j.must(err)
	cmd.Stdout, cmd.Stderr = input, os.Stderr
	j.must(cmd.Start())
	j.must(input.Close())
	j.must(output.SetReadDeadline(time.Now().Add(2 * time.Minute)))
	j.Cleanup(func() { _, _ = cmd.Wait(), output.Close() }) // it has exited or has been killed
	return cmd, bufio.NewScanner(output)
}

func (j java) shareJobsWithPythonAndGo() {
	const forPython, forJava = "queue://acme/jobs/python", "queue://acme/jobs/java"
	j.background("env", "PYTHONPATH="+j.absolute(root+"generated/python/src"), j.absolute(root+".task/python/bin/python"),
		"-B", j.absolute("testdata/worker.py"), j.Nodes[0].URL(), forPython)
	id, err := j.jobs.Send(j.ctx, forJava, []byte("Go's job"), &fitz.SendOptions{KeepFinished: new(time.Hour)})
	j.must(err)
	j.expect(j.run("java", j.arguments("Jobs", j.base, forPython, forJava)...), "completed: Python did Java's job")
	j.expectResult(j.jobs, forJava, id, "Java did Go's job")
}

// sendFiles checks each form of a body by its digest.
func (j java) sendFiles() {
	content := make([]byte, 2<<20)
	_, _ = rand.Read(content) // it never fails
	j.must(os.WriteFile(filepath.Join(j.Dir, "scan"), content, 0o600))
	j.expect(j.run("java", j.arguments("Example", j.base, "scan")...), fmt.Sprintf("completed: %x", sha256.Sum256(content)))
	for _, body := range []string{"", "größe", "\xff\x00", string(content[:100_000])} {
		j.expectResult(j.jobs, javaQueues+"digest", j.send("digest", body), fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	}
}

func (j java) failWithATrace() {
	id := j.send("render", strings.Repeat("no number ", 200)) // the exception quotes it
	j.awaitJob("render", id, func(job fitz.QueueJobRecord) bool { return strings.Contains(job.LastError, "NumberFormatException") })
	j.must(j.jobs.Cancel(j.ctx, javaQueues+"render", id, &fitz.QueueCancelOptions{Force: true}))
}

func (j java) cancel(lines *bufio.Scanner) {
	id := j.send("render", "3600")
	j.awaitLine(lines, fmt.Sprint("rendering ", id))
	j.must(j.jobs.Cancel(j.ctx, javaQueues+"render", id, &fitz.QueueCancelOptions{Force: true}))
	j.awaitLine(lines, fmt.Sprint("interrupted ", id))
}

// runFlow checks that the charge runs once in three deliveries.
func (j java) runFlow(lines *bufio.Scanner) {
	began, id := time.Now(), j.send("order", "")
	j.awaitLine(lines, fmt.Sprint("order ", id))
	_, charge, _ := strings.Cut(lines.Text(), " has ")
	j.awaitJob("order", id, func(job fitz.QueueJobRecord) bool { return job.AwaitedStep == "approval" })
	if time.Since(began) < time.Second {
		j.Error("the flow has not slept")
	}
	j.run("curl", "-sSf", j.base+"/v1/queue.signal", "--json",
		fmt.Sprintf(`{"route":"%sorder","id":"%d","name":"approval","value":"Ada"}`, javaQueues, id))
	j.expectResult(j.jobs, javaQueues+"order", id, charge+", approved by Ada")
	j.send("render", "0")
	if !lines.Scan() || !strings.HasPrefix(lines.Text(), "rendering") {
		j.Errorf("after the first charge, the worker prints %q", lines.Text())
	}
}

// terminateDuring sends SIGTERM while a job runs, and returns the job's record after the worker's exit.
func (j java) terminateDuring(worker *exec.Cmd, lines *bufio.Scanner, seconds string) fitz.QueueJobRecord {
	id := j.send("render", seconds)
	j.awaitLine(lines, fmt.Sprint("rendering ", id))
	j.must(worker.Process.Signal(syscall.SIGTERM))
	j.expect(fmt.Sprint(worker.Wait()), "exit status 143")
	job, err := j.jobs.Get(j.ctx, javaQueues+"render", id, nil)
	j.must(err)
	return job
}

func (j java) stopAfterGrace(worker *exec.Cmd, lines *bufio.Scanner) {
	job := j.terminateDuring(worker, lines, "3600")
	if job.State != fitz.QueueJobStateReady || job.Attempts != 0 {
		j.Errorf("an interrupted job is %+v", job)
	}
	j.must(j.jobs.Cancel(j.ctx, javaQueues+"render", job.ID, nil))
}

func (j java) stopWithinGrace() {
	worker, lines := j.startWorker()
	if job := j.terminateDuring(worker, lines, "1"); string(job.Result) != "rendered in attempt 1" {
		j.Errorf("a job that ends within the grace is %+v", job)
	}
}

// freeSlotsWithoutRoom fills a queue of another broker with flows. Those whose first step has no room must not keep
// their slots from those that have started.
func (j java) freeSlotsWithoutRoom() {
	full := newRig(j.T, 1, "--limit", "queue_bytes_max=20000,queue_flow_excess_bytes_max=2000") // for half of the charges
	j.base, j.jobs = full.startSingle(), full.queues()
	var last uint64
	for {
		id, err := j.jobs.Send(j.ctx, javaQueues+"order", nil, nil)
		if errors.Is(err, fitz.ErrQueueFull) {
			break
		}
		j.must(err)
		last = id
	}
	j.startWorker()
	var cancel context.CancelFunc
	waiting := *j.rig
	waiting.ctx, cancel = context.WithTimeout(j.ctx, time.Minute) // in which each slot would get through one job
	defer cancel()
	j.rig = &waiting
	j.awaitJob("order", last, func(job fitz.QueueJobRecord) bool { return job.State == fitz.QueueJobStateDelayed && job.Attempts == 0 })
	j.awaitJob("order", 1, func(job fitz.QueueJobRecord) bool { return job.AwaitedStep == "approval" })
}
