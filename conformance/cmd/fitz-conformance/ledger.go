package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/conformance/driver"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/conformance/ledger"
)

type ledgerCommand struct {
	Language         []string `help:"SDKs to build and test. all means every language whose toolchain is installed." env:"FITZ_LANGUAGES" default:"go" placeholder:"go,typescript"`
	Driver           string   `help:"Command line of your own client's driver, to test only that client." placeholder:"CMD"`
	BrokerVirtual    string   `help:"Command line of the broker with a control port (default: fitzd-test, built from the tree or beside this program)." placeholder:"CMD"`
	Programs         string   `help:"Cache built programs in this directory." placeholder:"DIR" type:"file"`
	Seed             string   `help:"Random seed (default: chosen and printed)." placeholder:"N"`
	Rounds           int      `help:"How often to inject each fault." default:"1"`
	CompleteOnReturn bool     `help:"Set the consumer option complete_on_return, to see the test find lost jobs."`
}

func (l *ledgerCommand) run(ctx context.Context, root string, stdout io.Writer) error {
	if l.Rounds < 1 {
		return &usageError{errors.New("--rounds must be at least 1")}
	}
	c := ledger.Config{Rounds: l.Rounds, CompleteOnReturn: l.CompleteOnReturn}
	var err error
	if c.Seed, err = seedOf(l.Seed); err != nil {
		return err
	}
	if c.Broker, err = kit.Split(l.BrokerVirtual); err != nil {
		return &usageError{err}
	}
	tree, err := open(root)
	if err != nil {
		return err
	}
	c.Spec = tree.Spec
	scratch, err := os.MkdirTemp("", "fitz-conformance-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	folder, err := filepath.Abs(cmp.Or(l.Programs, scratch))
	if err != nil {
		return err
	}
	if len(c.Broker) == 0 {
		broker, err := tree.Broker(ctx, folder, kit.TestBrokerPackage, "testclock")
		if err != nil {
			return err
		}
		c.Broker = []string{broker}
	}
	return l.runDrivers(ctx, tree, folder, c, stdout)
}

func (l *ledgerCommand) runDrivers(ctx context.Context, tree *kit.Tree, folder string, c ledger.Config, stdout io.Writer) error {
	limits := driver.DefaultLimits
	chosen := runCommand{Language: l.Language, Driver: l.Driver, HelloTimeout: limits.Hello, AnswerTimeout: limits.Answer}
	drivers, missing, err := chosen.drivers(ctx, tree, folder, stdout)
	if err != nil {
		return err
	}
	for _, line := range missing {
		fmt.Fprintln(stdout, "left out:", line)
	}
	var verdict error
	for _, d := range drivers {
		name := fmt.Sprintf("%s, seed %d", cmp.Or(d.Language, d.Name), c.Seed)
		c.Driver = d.Start
		book, err := ledger.Run(ctx, c)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, loss := range book.Losses() {
			fmt.Fprintln(stdout, loss)
			verdict = errFailed
		}
		fmt.Fprintf(stdout, "%s: %v\n", name, book)
	}
	return verdict
}
