package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"time"

	"golang.org/x/net/netutil"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/internal/plainjson"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/runner"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/sdklog"
)

type lsCmd struct{}

func (*lsCmd) Run(a *app) error {
	client, err := a.connect(a.ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	rows, listed := [][]string{connectors.Columns}, 0
	var cut error
	for pair, err := range client.KV().Scan(a.ctx, connectors.Statuses, nil) {
		if err != nil {
			return err
		}
		if !connectors.ValidName(pair.Key) {
			continue
		}
		if listed == runner.ConnectorsMax {
			cut = fmt.Errorf("only the first %d are listed", listed)
			break
		}
		listed++
		status := connectors.Read(pair.Key, pair.Value, time.Now())
		row := connectors.Row(status)
		for i := range row {
			row[i] = display.Text(row[i])
		}
		rows = append(rows, row)
		if err := a.print(status); err != nil {
			return err
		}
	}
	if a.json {
		return cut
	}
	return cmp.Or(a.print(nil, display.Table(rows)...), cut)
}

type rmCmd struct {
	Name string `arg:"" help:"The connector."`
}

// Run removes the definition, which makes the runner drain the connector, and then waits for the runner's lease.
func (c *rmCmd) Run(a *app) error {
	client, err := a.connect(a.ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	_, defined, err := client.KV().Get(a.ctx, connectors.Definitions, c.Name)
	if err != nil {
		return err
	}
	_, reported, err := client.KV().Get(a.ctx, connectors.Statuses, c.Name)
	if err != nil {
		return err
	}
	if !defined && !reported || !connectors.ValidName(c.Name) {
		return fmt.Errorf("there is no connector %s", c.Name)
	}
	if err := client.KV().Delete(a.ctx, connectors.Definitions, c.Name, nil); err != nil {
		return err
	}
	a.note("removed the definition of " + c.Name + " " + a.inFamily())
	status, err := c.awaitDrain(a, client)
	if err != nil {
		return fmt.Errorf("the definition is removed, but its drain is not confirmed; repeat the command: %w", err)
	}
	line := fmt.Sprintf("removed %s: %d moved, %d dead, %d retried", c.Name, status.Moved, status.Dead, status.Retried)
	if status.Role == config.Sink {
		status.Lag, status.LagPrecision = runner.Backlog(a.ctx, client, status.Queue)
		line += fmt.Sprintf(", %s left in %s", connectors.Lag(status), status.Queue)
	}
	lines := []string{line}
	if status.State != connectors.Drained {
		lines = append(lines, "no runner was running it, and the counts are those of its last report")
	} else if status.Reason != "" {
		lines = append(lines, status.Reason)
	}
	return a.print(status, lines...)
}

// awaitDrain returns the runner's last status, and removes it.
func (c *rmCmd) awaitDrain(a *app, client *fitz.Client) (adminapi.Connector, error) {
	wait := &fitz.AcquireOptions{Wait: runner.DrainTimeout + kind.PatienceMax + 2*runner.LeaseTTL}
	lease, err := client.Lease().Acquire(a.ctx, connectors.Lease(c.Name), runner.LeaseTTL, wait)
	if err != nil {
		return adminapi.Connector{}, err
	}
	value, _, err := client.KV().Get(a.ctx, connectors.Statuses, c.Name)
	if err == nil {
		commit := new(fitz.Commit).Fence(lease).Check(connectors.Definitions, c.Name, 0)
		_, err = client.Commit(a.ctx, commit.Delete(connectors.Statuses, c.Name, nil))
	}
	return connectors.Read(c.Name, value, time.Now()), err
}

type runCmd struct {
	Config string `required:"" placeholder:"FILE" type:"file" help:"The runner's file, with its endpoints."`
}

const (
	metricsConnectionsMax = 64
	metricsTimeout        = 10 * time.Second
)

func (c *runCmd) Run(a *app) error {
	file, err := config.ReadRunner(c.Config, a.kinds)
	if err != nil {
		return inFile(c.Config, err)
	}
	var handler slog.Handler = slog.NewTextHandler(a.stderr, nil)
	if a.json {
		handler = slog.NewJSONHandler(plainjson.Writer{W: a.stderr}, nil)
	}
	lockout := func(err error) bool { return a.TokenFile == "" && errors.Is(err, fitz.ErrTokenExpired) }
	sdkLog := fitz.WithLogger(slog.New(sdklog.Filter{Handler: handler, Reported: lockout}))
	connect := func(ctx context.Context, options ...fitz.Option) (*fitz.Client, error) {
		return a.connect(ctx, append([]fitz.Option{sdkLog}, options...)...)
	}
	r := &runner.Runner{File: file, Kinds: a.kinds, Log: slog.New(handler), Connect: connect}
	if file.Metrics != "" {
		listener, err := net.Listen("tcp", file.Metrics)
		if err != nil {
			return fmt.Errorf("metrics: %w", err)
		}
		mux := http.NewServeMux()
		mux.Handle("GET /metrics", r.Metrics())
		server := &http.Server{Handler: mux, ReadTimeout: metricsTimeout, WriteTimeout: metricsTimeout}
		defer server.Close()
		go server.Serve(netutil.LimitListener(listener, metricsConnectionsMax))
	}
	defer runtime.KeepAlive(make([]byte, heapFloorBytes))
	return r.Run(a.ctx)
}

// heapFloorBytes is an unused allocation that makes garbage collections rarer. A runner's heap is
// so small that they would take a sixth of a sink's CPU time, and a higher GOGC would also multiply
// the memory of large messages.
const heapFloorBytes = 8 << 20
