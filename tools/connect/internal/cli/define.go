package cli

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/runner"
)

type checkCmd struct {
	File       string `arg:"" optional:"" type:"file" help:"The definition, or - for standard input."`
	Config     string `placeholder:"FILE" type:"file" help:"Also check a runner's file, and that it allows the definition."`
	QueueLevel string `name:"queue-level" enum:"accepted,stored,replicated" default:"stored" help:"The level to assume of the broker: accepted (memory storage), stored (a disk) or replicated (a cluster)."`
}

var assumedQueues = map[kind.Level]string{
	kind.Accepted: "a queue in memory", kind.Stored: "a queue on disk", kind.Replicated: "a queue in a cluster",
}

func (c *checkCmd) Run(a *app) error {
	if c.File == "" && c.Config == "" {
		return errors.New("give a definition, or a runner's file with --config")
	}
	var file *config.Runner
	if c.Config != "" {
		var err error
		if file, err = config.ReadRunner(c.Config, a.kinds); err != nil {
			return inFile(c.Config, err)
		}
	}
	if c.File == "" {
		return a.printEndpoints(file)
	}
	d, _, err := a.readDefinition(c.File)
	if err != nil {
		return err
	}
	if file != nil {
		if _, err := file.Endpoint(d); err != nil {
			return inFile(c.File+": refused", err)
		}
	}
	queue := config.QueueProof(kind.Level(slices.Index(kind.LevelNames, c.QueueLevel)))
	queue.Assumes = assumedQueues[queue.Level] + ", because check asks no broker"
	queue.WhyLevel = "check assumes " + assumedQueues[queue.Level] + " (see --queue-level)"
	if d.Role == config.Source && d.Suppress {
		assumeDefaultKeys(&queue, "check asks no broker")
	}
	g, err := d.Achieved(d.Claim(), queue)
	if err != nil {
		return inFile(c.File+": refused", err)
	}
	return a.printGuarantee(d, g, queue, "")
}

// assumeDefaultKeys gives a queue the key limits of a broker with default settings, and says why.
func assumeDefaultKeys(queue *config.Queue, because string) {
	queue.Window, queue.LongestWindow = bounds.QueueKeyMs*time.Millisecond, bounds.QueueKeyLifetimeSecsMax*time.Second
	queue.WhyWindow = "queue_key_lifetime_secs_max is at most " + config.WindowText(queue.LongestWindow)
	queue.AssumesWindow = "the default queue_key_ms and queue_key_lifetime_secs_max, because " + because
}

func (a *app) printEndpoints(file *config.Runner) error {
	for _, name := range slices.Sorted(maps.Keys(file.Endpoints)) {
		e := file.Endpoints[name]
		var queues []string
		for _, selector := range e.Queues {
			queues = append(queues, selector.String())
		}
		line := fmt.Sprintf("%s: %s, for %s", name, e.Kind, strings.Join(queues, ", "))
		if err := a.print(map[string]any{"endpoint": name, "kind": e.Kind, "queues": queues}, line); err != nil {
			return err
		}
	}
	return nil
}

// readDefinition returns a definition and its text as UTF-8.
func (a *app) readDefinition(path string) (_ *config.Definition, text []byte, err error) {
	const limit = 4 * config.DefinitionBytesMax // UTF-16 is larger than what is stored
	if path == "-" {
		text, err = input.ReadAllText(os.Stdin, limit)
	} else {
		text, err = input.ReadText(path, limit)
	}
	if err != nil {
		return nil, nil, inFile(path, err)
	}
	d, err := config.ParseDefinition(text, a.kinds)
	return d, text, inFile(path, err)
}

// printGuarantee prints what a connector achieves, with the reason for each axis that its source or sink limits.
func (a *app) printGuarantee(d *config.Definition, g config.Guarantee, queue config.Queue, verb string) error {
	claim := d.Claim()
	from, to := d.Kind+" "+d.Endpoint, d.Queue
	if d.Role == config.Sink {
		from, to = to, from
	}
	lines := []string{fmt.Sprintf("%s%s: %s -> %s", verb, d.Name, from, to)}
	axis := func(name string, value any, limited bool, why string) {
		line := fmt.Sprintf("  %-12s%v", name+":", value)
		if limited && why != "" {
			line += " (" + why + ")"
		}
		lines = append(lines, line)
	}
	if claim.Duplicates > g.Duplicates {
		claim.WhyDuplicates = "require duplicates: suppressed to use the source's ids"
	}
	axis("delivery", g.Delivery, g.Delivery < kind.AtLeastOnce, claim.WhyDelivery)
	if d.Role == config.Sink && claim.Level < queue.Level {
		axis("level", g.Level, true, claim.WhyLevel)
	} else {
		axis("level", g.Level, g.Level < kind.Stored, queue.WhyLevel)
	}
	switch {
	case g.Duplicates < kind.Suppressed || g.Window > 0:
		axis("duplicates", g.DuplicatesText(), g.Duplicates < kind.Suppressed, claim.WhyDuplicates)
	case d.Role == config.Source:
		axis("duplicates", g.DuplicatesText(), true, queue.WhyWindow)
	default:
		axis("duplicates", "suppressed within the server's window", true, "ls shows it once the sink is connected")
		if d.Require.Window > 0 {
			queue.AssumesWindow = "the server's window is at least " + config.WindowText(d.Require.Window)
		}
	}
	assumes := slices.DeleteFunc([]string{queue.Assumes, queue.AssumesWindow, claim.Assumes}, func(s string) bool { return s == "" })
	for _, assumption := range assumes {
		lines = append(lines, "  assumes:    "+assumption)
	}
	members := map[string]any{
		"name": d.Name, "role": d.Role, "kind": d.Kind, "endpoint": d.Endpoint, "queue": d.Queue, "assumes": assumes,
		"delivery": g.Delivery.String(), "level": g.Level.String(), "duplicates": g.Duplicates.String(),
	}
	if g.Window > 0 {
		members["duplicate_window_ms"] = g.Window.Milliseconds()
	}
	return a.print(members, lines...)
}

type applyCmd struct {
	File string `arg:"" type:"file" help:"The definition, or - for standard input."`
}

func (c *applyCmd) Run(a *app) error {
	d, text, err := a.readDefinition(c.File)
	if err != nil {
		return err
	}
	client, err := a.connect(a.ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	queue, err := runner.ProveQueue(a.ctx, client, d)
	if errors.Is(err, fitz.ErrQueueUnauthorized) { // only the runner needs to write to the queue
		assumeDefaultKeys(&queue, "these credentials may not ask about the queue")
	} else if err != nil {
		return err
	}
	g, err := d.Achieved(d.Claim(), queue)
	if err != nil {
		return inFile(c.File+": refused", err)
	}
	if err := a.store(client, d, text); err != nil {
		return err
	}
	return a.printGuarantee(d, g, queue, "applied ")
}

// store writes a definition, with a status that shows the connector until a runner takes it.
func (a *app) store(client *fitz.Client, d *config.Definition, text []byte) error {
	others := 0
	for pair, err := range client.KV().Scan(a.ctx, connectors.Definitions, nil) {
		if err != nil {
			return err
		}
		if pair.Key != d.Name {
			others++
		} else if string(pair.Value) == string(text) {
			return nil
		}
		if others == runner.ConnectorsMax {
			return fmt.Errorf("a tenant has at most %d connectors", runner.ConnectorsMax)
		}
	}
	last, _, err := client.KV().Get(a.ctx, connectors.Statuses, d.Name)
	if err != nil {
		return err
	}
	status := runner.Status(d.Name, d, connectors.Read(d.Name, last, time.Now()))
	status.Reason = "no runner has taken it yet"
	commit := new(fitz.Commit).Put(connectors.Definitions, d.Name, text, nil)
	_, err = client.Commit(a.ctx, commit.Put(connectors.Statuses, d.Name, runner.Encode(status), nil))
	return err
}
