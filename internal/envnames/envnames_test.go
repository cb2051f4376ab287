package envnames_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/envnames"
)

func TestUnknownVariablesGetTheNearestName(t *testing.T) {
	got := envnames.Warnings([]string{"PATH=/bin", "FITZ_DATADIR=hush", "FITZ_ULR=x", "FITZ_COLOUR=1", "FITZ_EMPTY=", "FITZ_PORT=1",
		"FITZ_PORT=tcp://10.0.0.1:4191", "FITZ_SERVICE_HOST=10.0.0.1", "FITZ_TOKEN_FILE=f", "FITZ_BROKER_BINARY=f", "FITZ_STORAGE_PATH=d",
		"FITZ_HEADER_FITZ_TYPE=paid"})
	want := []string{
		"unknown variable FITZ_DATADIR is ignored; did you mean FITZ_DATA_DIR?",
		"unknown variable FITZ_ULR is ignored; did you mean FITZ_URL?",
		"unknown variable FITZ_COLOUR is ignored",
		"unknown variable FITZ_PORT is ignored",
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestServiceLinksOfKubernetesAreNoMistakes(t *testing.T) {
	for _, service := range []string{"FITZ", "FITZ_ADMIN", "FITZ_CONNECT", "FITZ_SHOP_2_ADMIN"} {
		for _, rest := range []string{
			"SERVICE_HOST=fd00::1", "SERVICE_PORT=4192", "SERVICE_PORT_WEBHOOK_8080=8080", "PORT=tcp://10.0.0.1:4192",
			"PORT_4192_TCP=tcp://10.0.0.1:4192", "PORT_4192_TCP_PROTO=tcp", "PORT_4192_TCP_PORT=4192", "PORT_4194_UDP_ADDR=10.0.0.1",
		} {
			if got := envnames.Warnings([]string{service + "_" + rest}); got != nil {
				t.Error(got)
			}
		}
	}
	for _, mistake := range []string{"FITZ_ADMIN_PORT=4192", "FITZ_PORT_TCP=4191", "FITZ_SERVICE_NAME=shop"} {
		if envnames.Warnings([]string{mistake}) == nil {
			t.Errorf("%s causes no warning", mistake)
		}
	}
}

// A variable that a program, an SDK or a task reads or sets must not cause a warning.
func TestOwnVariablesAreKnown(t *testing.T) {
	use := regexp.MustCompile(`["'](FITZ_\w*[A-Z])["'=]|env\.(FITZ_\w+)|\s(FITZ_\w+)=`)
	sources := []string{".go", ".ts", ".py", ".rs", ".cs", ".yml", ".sh"}
	built := []string{"node_modules", "target", "obj", "dist", "testdata"}
	tree, found := os.DirFS("../.."), 0
	for _, root := range []string{"Taskfile.yml", "broker", "conformance", "fitztest", "generated/go", "internal", "sdk-templates", "tools"} {
		err := fs.WalkDir(tree, root, func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.IsDir() && (slices.Contains(built, entry.Name()) || entry.Name()[0] == '.'):
				return fs.SkipDir
			case entry.IsDir(), !slices.Contains(sources, path.Ext(name)):
				return nil
			case strings.HasSuffix(name, "_test.go"), path.Dir(name) == "internal/envnames": // they name unknown ones on purpose
				return nil
			}
			text, err := fs.ReadFile(tree, name)
			if err != nil || !strings.Contains(string(text), "FITZ_") {
				return err
			}
			for _, match := range use.FindAllStringSubmatch(string(text), -1) {
				found++
				if variable := strings.Join(match[1:], ""); envnames.Warnings([]string{variable + "=1"}) != nil {
					t.Errorf("%s uses %s: add it to envnames.go", name, variable)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 50 {
		t.Errorf("found only %d uses", found)
	}
}
