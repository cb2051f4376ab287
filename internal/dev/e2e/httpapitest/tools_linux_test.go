//go:build openapitools

// These tests download their tools. The tasks test:http:schemathesis and test:http:java run them.

package httpapitest

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

const schemathesisVersion = "4.32.5"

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
