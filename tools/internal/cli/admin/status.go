// Package admin has the operator's commands, which use a broker's admin interface and belong to no
// domain: status, overview, sessions, backup, cluster, family and connector.
package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/overview"
)

// StatusCommand is "fitz status".
type StatusCommand struct {
	Admin cli.AdminFlags `embed:""`
	Watch time.Duration  `name:"watch" placeholder:"DURATION" help:"Refresh at this interval, such as 2s, until interrupted."`
}

// Help is the long help text.
func (*StatusCommand) Help() string {
	return `Exit codes: 0 the broker accepts sessions, 1 it is draining or sent an unexpected response, 69 it is unreachable or rejects the admin token.
The TLS flags --ca-file, --server-name, --client-cert and --client-key also apply.`
}

const (
	// statusTimeout is how long an answer may take.
	statusTimeout = 10 * time.Second
	// watchLeast is the shortest time between two looks.
	watchLeast = 100 * time.Millisecond
)

// Run shows the state once, or until interrupted.
func (c *StatusCommand) Run(a *cli.App) error {
	if c.Watch != 0 && c.Watch < watchLeast {
		return cli.Usage("--watch: %v is less than %v", c.Watch, watchLeast)
	}
	asker, err := c.Admin.NewClient(a)
	if err != nil {
		return err
	}
	defer asker.Close()
	if c.Watch == 0 {
		return a.Interruptible(func(ctx context.Context) error { return showStatus(ctx, a, asker, a.PrintLines) })
	}
	err = a.Interruptible(func(ctx context.Context) error { return c.watch(ctx, a, asker) })
	if f := (*cli.Failure)(nil); errors.As(err, &f) && f.Silent && f.Code > cli.ExitSignal { // interrupted, which is how a watch ends
		return nil
	}
	return err
}

// watch shows the state again and again. A broker that drains goes on being watched; one that cannot be reached ends it.
func (c *StatusCommand) watch(ctx context.Context, a *cli.App, asker *cli.AdminClient) error {
	show := a.PrintLines
	if file, ok := a.Terminal(); ok && !a.JSON {
		if _, err := file.WriteString(display.ClearAll); err != nil {
			return err
		}
		show = func(lines []string) error {
			_, err := file.WriteString(display.Frame(lines))
			return err
		}
	}
	look := func() error {
		err := showStatus(ctx, a, asker, show)
		if f := (*cli.Failure)(nil); errors.As(err, &f) && f.Silent {
			return nil // it drains
		}
		return err
	}
	if err := look(); err != nil {
		return err
	}
	return cli.Every(ctx, c.Watch, look)
}

// showStatus asks and shows. The error of a broker that drains is silent: the answer has it.
func showStatus(ctx context.Context, a *cli.App, asker *cli.AdminClient, show func(lines []string) error) error {
	status, err := askStatus(ctx, asker)
	if err != nil {
		return err
	}
	if a.JSON {
		err = a.PrintJSON(a.Stdout, status)
	} else {
		cluster, _ := askCluster(ctx, asker) // a single broker has none, and its status is complete without it
		err = show(overview.WithCluster(overview.Lines(status), cluster))
	}
	if err != nil {
		return err
	}
	if status.State != adminapi.StatusStateReady {
		return cli.Exit(cli.ExitFailure)
	}
	return nil
}

// askStatus asks for the state.
func askStatus(ctx context.Context, k *cli.AdminClient) (*adminapi.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answer, err := k.Request(ctx, settings.AdminPathStatus, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	body, err := io.ReadAll(io.LimitReader(answer, cli.AnswerBytesMax+1))
	if err != nil {
		return nil, err
	}
	var status adminapi.Status
	if err := json.Unmarshal(body, &status); err != nil || len(body) > cli.AnswerBytesMax || status.State == "" {
		return nil, fmt.Errorf("%s does not answer with the state of a broker", k.URL)
	}
	return &status, nil
}
