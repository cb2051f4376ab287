package scaffold

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// Write creates the new files and then replaces the index. It overwrites no other file, and after an error it removes
// what it has created.
func (p *Plan) Write() (err error) {
	var created []string
	defer func() {
		if err != nil {
			for _, name := range slices.Backward(created) {
				err = errors.Join(err, os.Remove(name))
			}
		}
	}()
	// The index is renamed into place, so that a full disk cannot truncate it.
	index := File{p.Index.Path + ".new", p.Index.Content}
	for _, f := range append(slices.Clone(p.New), index) {
		if dir := filepath.Dir(f.Path); os.Mkdir(dir, 0o755) == nil { // any other failure than "exists" recurs below
			created = append(created, dir)
		}
		file, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		created = append(created, f.Path)
		_, err = file.Write(f.Content)
		if err = errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	return os.Rename(index.Path, p.Index.Path)
}
