package contract

import (
	"fmt"
	"go/build"
	"os"
	"path/filepath"
	"strings"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

// checkOutFolder fails if a generated file of that name could not be compiled or imported in dir.
func checkOutFolder(dir, name string) error {
	extension := filepath.Ext(name)
	module := strings.TrimSuffix(name, extension)
	if info, err := os.Stat(dir); filepath.Ext(dir) == extension && (err != nil || !info.IsDir()) {
		return cli.Usage("--out is a folder, in which the file is named %s: use --out %s", name, filepath.Dir(dir))
	}
	switch extension {
	case ".go":
		return checkGoFolder(dir, module)
	case ".py":
		if _, err := os.Stat(filepath.Join(dir, module, "__init__.py")); err == nil {
			return fmt.Errorf("the Python package %s would hide %s: use --out %[1]s", filepath.Join(dir, module), name)
		}
	}
	return nil
}

// checkGoFolder fails if dir has files of another package than the generated one.
func checkGoFolder(dir, generated string) error {
	// ImportDir names the first package even if it fails. Other problems are the compiler's to report.
	if present, _ := build.ImportDir(dir, 0); present.Name != "" && present.Name != generated {
		return fmt.Errorf("%s has the Go package %s, and a folder holds only one: use --out %s, or remove that package's files",
			dir, present.Name, filepath.Join(dir, generated))
	}
	return nil
}
