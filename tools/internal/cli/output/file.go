package output

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/internal/osfile"
)

// ReplaceFile creates or replaces a file with what write writes. The file changes completely or not
// at all, even if the power fails.
func ReplaceFile(name string, write func(io.Writer) error) error {
	file, err := osfile.CreatePrivate(filepath.Join(filepath.Dir(name), "."+filepath.Base(name)+"."+rand.Text()[:10]+".part"))
	if err != nil {
		return err
	}
	if err = write(file); err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = osfile.Rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return osfile.SyncDir(filepath.Dir(name))
}
