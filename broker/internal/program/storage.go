package program

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"

	"filippo.io/age"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/cluster"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/internal/backup/encryption"
)

// directory describes the data directory. A failure of it ends the process with one line in the log (ST-05).
func (p *Program) directory(c *config.Config, log *slog.Logger, stderr *output) disk.Options {
	var first sync.Mutex // others that fail wait for the exit
	return disk.Options{Dir: c.DataDir, Limits: &c.Limits, FS: p.FS, Log: log, Formats: p.Formats, Fail: func(err error) {
		first.Lock()
		status := ExitStorage
		if c.Cluster != nil && store.IsCorruption(err) { // a restart would meet it again
			status, err = ExitConfig, withRejoin(err, c.DataDir)
		}
		log.Error("the store has failed", "dir", c.DataDir, "error", err)
		stderr.close()
		os.Exit(status)
	}}
}

// onDisk returns the options of a broker that uses the directory.
func onDisk(dir disk.Options) []broker.Option {
	return []broker.Option{broker.WithStorageFailure(dir.Fail), broker.WithDisk(func() (store.Engine, error) { return disk.Open(dir) })}
}

// checkData is fitzd check.
func checkData(c *config.Config, dir disk.Options, stdout io.Writer) error {
	if err := summarize(c, dir, stdout); err != nil {
		return err
	}
	_, err := fmt.Fprintf(stdout, "%s is intact\n", dir.Dir)
	return err
}

var errInstalling = errors.New("its checksums are right, but the node has stopped while it installed a snapshot; " +
	"start it, which completes that, before you check its rows")

// summarize checks every checksum and invariant of a directory, and prints what each domain has.
func summarize(c *config.Config, dir disk.Options, stdout io.Writer) error {
	engine, err := disk.Check(dir)
	if err != nil {
		return err
	}
	if installing, err := cluster.Installing(engine); installing || err != nil {
		return errors.Join(fmt.Errorf("%s: %w", dir.Dir, cmp.Or(err, errInstalling)), engine.Close())
	}
	if err := broker.CheckData(c, engine, stdout, broker.WithStorageFailure(dir.Fail)); err != nil {
		return fmt.Errorf("%s: %w", dir.Dir, err)
	}
	return nil
}

// restore is fitzd restore.
func restore(c *config.Config, dir disk.Options, stdout io.Writer) error {
	from := os.Stdin
	if c.Backup != "-" {
		var err error
		if from, err = os.Open(c.Backup); err != nil {
			return err
		}
		defer from.Close()
	}
	var identities []age.Identity
	for _, path := range c.BackupIdentities {
		more, err := encryption.ReadIdentities(path)
		if err != nil {
			return fmt.Errorf("--age-identity-file: %w", err)
		}
		identities = append(identities, more...)
	}
	revocations, err := readRevocations(c.RevocationsFrom, dir)
	if err != nil {
		return err
	}
	plain, err := encryption.Decrypt(from, identities)
	if err == nil {
		if encryption.KeysUnused(plain) {
			dir.Log.Warn("the backup is not encrypted, so --age-identity-file is not used", "file", c.Backup)
		}
		err = disk.Restore(dir, plain, revocations.amend)
	}
	if err != nil {
		return fmt.Errorf("%s is not restored: %w", c.Backup, err)
	}
	if err := revocations.report(stdout); err != nil {
		return err
	}
	return checkData(c, dir, stdout)
}

// errLosses ends a salvage whose copy is usable, so that no script takes the copy for complete.
var errLosses = errors.New("the copy is usable, but lacks the data that standard output lists")

// salvage is fitzd salvage. The list of losses is the only record of them, so it fails if that cannot be written.
func salvage(c *config.Config, dir disk.Options, stdout io.Writer) error {
	out, losses := bufio.NewWriter(stdout), 0
	err := disk.Salvage{From: c.SalvageFrom, KeepOlder: c.KeepOlder, Repairs: broker.Repairs(), Lost: func(line string) {
		losses++
		fmt.Fprintln(out, "lost:", line) // Flush returns the error
	}}.Run(dir)
	if err == nil && losses == 0 {
		fmt.Fprintln(out, "nothing is lost")
	} else if err == nil {
		fmt.Fprintln(out, "repeat the revocations that fitz token revocations no longer lists")
	}
	if err = cmp.Or(err, out.Flush()); err != nil {
		return fmt.Errorf("%s is not salvaged: %w", c.SalvageFrom, err)
	}
	if losses == 0 {
		return checkData(c, dir, stdout)
	}
	if err := summarize(c, dir, stdout); err != nil {
		return err
	}
	_, err = fmt.Fprintf(stdout, "%s is usable, with the losses listed above\n", dir.Dir)
	return cmp.Or(err, errLosses)
}
