package program

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// devMark is the file by which fitzd dev knows its own data folder.
const devMark = "FITZ-DEV"

// rejectDevFolder keeps an ordinary broker's data out of a folder that fitzd dev would open later.
func rejectDevFolder(dir string) error {
	mark := filepath.Join(dir, devMark)
	if _, err := os.Stat(mark); err != nil {
		return nil // the store reports a folder that cannot be read
	}
	return fmt.Errorf("%s belongs to fitzd dev, which shows its data without a token; "+
		"name another folder, or delete %s to take this one over", dir, mark)
}

// mayBeData is false for the hidden files that "rm -r .fitz-dev/*" leaves behind.
func mayBeData(e fs.DirEntry) bool { return e.Name() != ".gitignore" && e.Name() != ".DS_Store" }

// claimDevFolder marks a new or empty folder as that of fitzd dev. It rejects any other without the
// mark, because fitzd dev shows all data without a token and prunes what a contract no longer has.
func claimDevFolder(dir string) error {
	mark := filepath.Join(dir, devMark)
	if _, err := os.Stat(mark); err == nil {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if slices.ContainsFunc(entries, mayBeData) {
		return fmt.Errorf("%s is not from fitzd dev, which never opens the data of another broker; "+
			"name a new folder with --data-dir, or add --storage memory", dir)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = os.WriteFile(mark, []byte("This folder holds the data of fitzd dev. Delete it to start empty.\n"), 0o600)
	}
	ignore := filepath.Join(dir, ".gitignore")
	if _, absent := os.Lstat(ignore); err == nil && absent != nil {
		err = os.WriteFile(ignore, []byte("*\n"), 0o600)
	}
	if err != nil {
		return fmt.Errorf("%w; name another folder with --data-dir, or add --storage memory", err)
	}
	return nil
}
