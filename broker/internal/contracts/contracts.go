// Package contracts applies the files of --contract to the broker in this process. It does so as an
// anonymous client over a connection in memory, with the code of "fitz contract apply".
package contracts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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

// file is a contract file with its last valid contract.
type file struct {
	path     string
	contract *contract.Contract
}

// Load reads and checks the contracts of a configuration. The error has one line for each finding.
func Load(c *config.Config, log *slog.Logger) (*Set, error) {
	s := &Set{config: c, log: log, memory: transport.NewMemory()}
	var problems []error
	for _, path := range c.Contracts {
		f := &file{path: path}
		content, err := f.read()
		if err == nil {
			f.contract, err = s.parse(f, content)
		}
		if err != nil {
			problems = append(problems, err)
			continue
		}
		s.files = append(s.files, f)
	}
	return s, errors.Join(problems...)
}

func (f *file) read() (string, error) {
	content, err := input.ReadFile(f.path, contract.FileBytesMax)
	if err != nil {
		return "", fmt.Errorf("--contract: %w", err)
	}
	return string(content), nil
}

// parse checks the content of a file. Two files with one contract name would count as versions of
// each other, so that is an error.
func (s *Set) parse(f *file, content string) (*contract.Contract, error) {
	c, found := contract.Parse(f.path, []byte(content))
	if len(found) > 0 {
		return nil, errors.New(strings.TrimSuffix(found.String(), "\n"))
	}
	if other := s.named(c.Name); other != nil && other != f {
		return nil, fmt.Errorf("--contract: %s and %s both declare the contract %s; give only one of them", other.path, f.path, c.Name)
	}
	return c, nil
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
	return []broker.Option{broker.WithListener(s.config.ContractListener(), s.memory), broker.WithPreparation(s.applyAll)}
}

func (s *Set) applyAll(ctx context.Context) error {
	for _, f := range s.files {
		changes, err := s.apply(ctx, f.contract)
		if err != nil {
			return fmt.Errorf("--contract: %s: %w", f.path, err)
		}
		s.log.Info("contract applied", "file", f.path, "changes", len(changes))
	}
	return nil
}

// apply makes the broker match a contract, and returns the changes. It removes nothing.
func (s *Set) apply(ctx context.Context, c *contract.Contract) (changes []deploy.Change, err error) {
	// The empty token keeps the client from reading FITZ_TOKEN_FILE.
	client, err := fitz.Connect(ctx, "fitz://memory", fitz.WithDialer(s.memory.Dial), fitz.WithToken(""))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	options := deploy.Options{
		Wait: lockWait, Waiting: func() {}, Applied: func(change deploy.Change) { changes = append(changes, change) },
	}
	_, err = deploy.Apply(ctx, client, c, options)
	if _, rejected := errors.AsType[*deploy.Rejection](err); rejected {
		err = fmt.Errorf(`%w (with "fitz contract apply", after a start without this file)`, err)
	}
	return changes, err
}
