//go:build openapitools

// These tests download their tools. The tasks test:http:schemathesis and test:http:java run them.

package httpapitest

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const (
	schemathesisVersion = "4.32.5"
	generatorVersion    = "7.14.0"
)

var examples = flag.String("examples", "10", "random requests that Schemathesis sends to each operation")

func (r *rig) absolute(path string) string {
	path, err := filepath.Abs(path)
	r.must(err)
	return path
}

func TestSchemathesis(t *testing.T) {
	testtool.Require(t, "python3")
	tool := testtool.Downloads(t, "schemathesis-"+schemathesisVersion, func(dir string) *exec.Cmd {
		const install = `python3 -m venv "$0" && "$0/bin/pip" install --quiet --no-compile "schemathesis==$1"`
		return exec.Command("sh", "-c", install, dir, schemathesisVersion)
	})
	r := newRig(t, 1)
	t.Setenv("PYTHONPATH", r.Dir)
	t.Setenv("SCHEMATHESIS_HOOKS", "fitz_hooks")
	r.run("cp", r.absolute("testdata/fitz_hooks.py"), r.Dir) // Python writes its cache beside it
	t.Log(r.run(filepath.Join(tool, "bin", "schemathesis"), "run", r.startSingle()+"/v1/openapi.json",
		"--seed", cmp.Or(os.Getenv("FITZ_TEST_SEED"), "1"), "--max-examples", *examples, "--no-color",
		"--phases", "examples,coverage,fuzzing", "--generation-database", "none", "--suppress-health-check", "all",
		"--exclude-tag", "events", // they do not end
		// The broker accepts more than the document, which lists one form of each number. It also rejects more,
		// such as a receipt that it has not issued.
		"--checks", "all", "--exclude-checks", "negative_data_rejection,positive_data_acceptance"))
	r.must(r.Nodes[0].Stop(r.ctx))
}

func TestJavaClientSharesJobsWithPythonAndGo(t *testing.T) {
	maven := testtool.Require(t, "mvn")
	tool := testtool.Downloads(t, "openapi-generator-"+generatorVersion, func(dir string) *exec.Cmd {
		return exec.Command(maven, "-B", "-q", "dependency:copy", "-DoutputDirectory="+dir,
			"-Dartifact=org.openapitools:openapi-generator-cli:"+generatorVersion)
	})
	r := newRig(t, 1)
	base := r.startSingle()
	r.run("java", "-jar", filepath.Join(tool, "openapi-generator-cli-"+generatorVersion+".jar"),
		"generate", "-i", base+"/v1/openapi.json", "-g", "java", "--library", "native", "-o", "client")
	r.run(maven, "-B", "-q", "-f", "client", "compile", "dependency:copy-dependencies", "-DincludeScope=compile")

	const forPython, forJava = "queue://acme/jobs/python", "queue://acme/jobs/java"
	r.background("env", "PYTHONPATH="+r.absolute(root+"generated/python/src"), r.absolute(root+".task/python/bin/python"),
		"-B", r.absolute("testdata/worker.py"), r.Nodes[0].URL(), forPython)
	queues := r.queues()
	id, err := queues.Send(r.ctx, forJava, []byte("Go's job"), &fitz.SendOptions{KeepFinished: new(time.Hour)})
	r.must(err)
	got := r.run("java", "-cp", "client/target/classes:client/target/dependency/*", r.absolute("testdata/Jobs.java"), base, forPython, forJava)
	if !strings.Contains(got, "completed: Python did Java's job") {
		t.Errorf("Java prints %s", got)
	}
	r.expectResult(queues, forJava, id, "Java did Go's job")
}
