// Package contracts applies the files of --contract to the broker in this process. It does so as an
// anonymous client over a connection in memory, with the code of "fitz contract apply".
package contracts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/deploy"
	"github.com/fitzwire/fitz/internal/input"
)

// lockWait is how long to wait for another apply of the same contract, as "fitz contract apply" does.
const lockWait = time.Minute

// Set is the contracts of one broker. It is not safe for concurrent use.
type Set struct {
	config *config.Config
	log    *slog.Logger
	memory transport.Memory
	files  []*file
}

// file is a contract file.
type file struct {
	path     string
	regular  bool               // it can be read again, unlike a pipe
	latest   state              // of the last read
	settled  state              // the last one that was parsed
	contract *contract.Contract // the last valid one
	pending  bool               // contract is not applied yet
	applied  string             // the name under which it was last applied
}

// state is the content of a file, or why it cannot be read.
type state struct{ content, problem string }

func read(path string) state {
	content, err := input.ReadFile(path, contract.FileBytesMax)
	if err != nil {
		return state{problem: err.Error()}
	}
	return state{content: string(content)}
}

// Load reads and checks the contracts of a configuration. The error has one line for each finding.
func Load(c *config.Config, log *slog.Logger) (*Set, error) {
	s := &Set{config: c, log: log, memory: transport.NewMemory()}
	var problems []error
	for _, path := range c.Contracts {
		info, err := os.Stat(path) // read reports the error
		f := &file{path: path, regular: err == nil && info.Mode().IsRegular(), settled: read(path)}
		if err := s.parse(f); err != nil {
			problems = append(problems, err)
			continue
		}
		s.files = append(s.files, f)
	}
	return s, errors.Join(problems...)
}

// parse checks a file's settled content, and makes it the file's pending contract. Two files with
// one contract name would count as versions of each other, so that is an error.
func (s *Set) parse(f *file) error {
	if f.settled.problem != "" {
		return errors.New("cannot read the contract: " + f.settled.problem)
	}
	c, found := contract.Parse(f.path, []byte(f.settled.content))
	if len(found) > 0 {
		return errors.New(strings.TrimSuffix(found.String(), "\n"))
	}
	if other := s.named(c.Name); other != nil && other != f {
		return fmt.Errorf("%s and %s both declare the contract %s; rename one, or give only one", other.path, f.path, c.Name)
	}
	f.contract, f.pending = c, true
	return nil
}

// named returns the file of a contract, or nil.
func (s *Set) named(name string) *file {
	if i := slices.IndexFunc(s.files, func(f *file) bool { return f.contract.Name == name }); i >= 0 {
		return s.files[i]
	}
	return nil
}

// Options returns the options with which a broker applies the contracts during its start.
func (s *Set) Options() []broker.Option {
	if len(s.files) == 0 {
		return nil
	}
	return []broker.Option{broker.WithPreparation(s.config.ContractListener(), s.memory, s.applyAll)}
}

func (s *Set) applyAll(ctx context.Context) error {
	return errors.Join(s.applyPending(ctx, func(f *file, changes []deploy.Change) {
		s.log.Info("contract applied", "file", f.path, "changes", len(changes))
	})...)
}

// applyPending applies the pending contracts, and returns an error for each that stays pending. It
// retries those after another has succeeded, which may have given up a resource that they declare.
func (s *Set) applyPending(ctx context.Context, applied func(*file, []deploy.Change)) (failures []error) {
	for progress := true; progress; {
		progress, failures = false, nil
		for _, f := range s.files {
			if !f.pending {
				continue
			}
			changes, err := s.applyFile(ctx, f)
			if err != nil {
				failures = append(failures, fmt.Errorf("%s is not applied: %w", f.path, err))
				continue
			}
			f.pending, progress = false, true
			applied(f, changes)
		}
	}
	return failures
}

// applyFile applies a file's contract. After a rename it also removes what only the former name has,
// such as a schedule that would keep running.
func (s *Set) applyFile(ctx context.Context, f *file) ([]deploy.Change, error) {
	changes, err := s.apply(ctx, f.contract)
	if err == nil && f.applied != "" && s.named(f.applied) == nil {
		var removed []deploy.Change
		removed, err = s.apply(ctx, &contract.Contract{Name: f.applied})
		changes = append(changes, removed...)
	}
	if err == nil {
		f.applied = f.contract.Name
	}
	return changes, err
}

// apply makes the broker match a contract, and returns the changes. Only fitzd dev removes what the
// file has lost, makes changes that may delete data, and takes resources from a contract that it
// was not given, as after a rename.
func (s *Set) apply(ctx context.Context, c *contract.Contract) (changes []deploy.Change, err error) {
	// The empty token keeps the client from reading FITZ_TOKEN_FILE.
	client, err := fitz.Connect(ctx, "fitz://memory", fitz.WithDialer(s.memory.Dial), fitz.WithToken(""))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	dev := s.config.Dev != nil
	options := deploy.Options{
		Prune: dev, Confirmed: dev, Wait: lockWait,
		Waiting: func() {}, Applied: func(change deploy.Change) { changes = append(changes, change) },
	}
	_, err = deploy.Apply(ctx, client, c, options)
	if rejection, is := errors.AsType[*deploy.Rejection](err); is && dev {
		abandoned := func(change deploy.Change) bool { return change.Owner != "" && s.named(change.Owner) == nil }
		if i := slices.IndexFunc(rejection.Changes, abandoned); i >= 0 {
			options.TakeOver = rejection.Changes[i].Owner
			_, err = deploy.Apply(ctx, client, c, options)
		}
	}
	if _, rejected := errors.AsType[*deploy.Rejection](err); rejected {
		err = fmt.Errorf(`%w (any flag here is one of "fitz contract apply")`, err)
	}
	return changes, err
}
