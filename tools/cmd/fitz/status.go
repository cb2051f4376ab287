package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/cli/overview"
)

type statusCmd struct {
	Admin admin         `embed:""`
	Watch time.Duration `name:"watch" placeholder:"DURATION" help:"Refresh at this interval, such as 2s, until interrupted."`
}

// Help is the long help text.
func (*statusCmd) Help() string {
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
func (c *statusCmd) Run(a *app) error {
	if c.Watch != 0 && c.Watch < watchLeast {
		return usage("--watch: %v is less than %v", c.Watch, watchLeast)
	}
	asker, err := c.Admin.asker(a)
	if err != nil {
		return err
	}
	defer asker.client.CloseIdleConnections()
	if c.Watch == 0 {
		return a.guarded(func(ctx context.Context) error { return a.showStatus(ctx, asker, a.printLines) })
	}
	err = a.guarded(func(ctx context.Context) error { return c.watch(ctx, a, asker) })
	if f := (*failure)(nil); errors.As(err, &f) && f.silent && f.code > exitSignal { // interrupted, which is how a watch ends
		return nil
	}
	return err
}

// watch shows the state again and again. A broker that drains goes on being watched; one that cannot be reached ends it.
func (c *statusCmd) watch(ctx context.Context, a *app, asker *asker) error {
	show := a.printLines
	if file, ok := a.terminal(); ok && !a.json {
		if _, err := file.WriteString(clearAll); err != nil {
			return err
		}
		show = func(lines []string) error {
			_, err := file.WriteString(frame(lines))
			return err
		}
	}
	look := func() error {
		err := a.showStatus(ctx, asker, show)
		if f := (*failure)(nil); errors.As(err, &f) && f.silent {
			return nil // it drains
		}
		return err
	}
	if err := look(); err != nil {
		return err
	}
	return each(ctx, c.Watch, look)
}

// showStatus asks and shows. The error of a broker that drains is silent: the answer has it.
func (a *app) showStatus(ctx context.Context, asker *asker, show func(lines []string) error) error {
	status, err := asker.status(ctx)
	if err != nil {
		return err
	}
	if a.json {
		err = a.printJSON(a.stdout, status)
	} else {
		cluster, _ := asker.cluster(ctx) // a single broker has none, and its status is complete without it
		err = show(overview.WithCluster(overview.Lines(status), cluster))
	}
	if err != nil {
		return err
	}
	if status.State != adminapi.StatusStateReady {
		return ended(exitFailure)
	}
	return nil
}

func (a *app) printLines(lines []string) error { return a.print(strings.Join(lines, "\n")) }

// status asks for the state.
func (k *asker) status(ctx context.Context) (*adminapi.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answer, err := k.ask(ctx, settings.AdminPathStatus, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	body, err := io.ReadAll(io.LimitReader(answer, answerBytesMax+1))
	if err != nil {
		return nil, err
	}
	var status adminapi.Status
	if err := json.Unmarshal(body, &status); err != nil || len(body) > answerBytesMax || status.State == "" {
		return nil, fmt.Errorf("%s does not answer with the state of a broker", k.url)
	}
	return &status, nil
}
