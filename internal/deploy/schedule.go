package deploy

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// compareSchedule compares a schedule with the declared one, or with none. It is defined only if it
// differs or was not read, and the broker keeps its place while the times stay the same (H-15).
func (p *planner) compareSchedule(ctx context.Context, c *Change, declared *contract.Schedule) error {
	if err := p.readSchedules(ctx); err != nil {
		return err
	}
	schedules, route := p.client.Schedule(), c.Route
	have, exists := p.schedules[route]
	if declared == nil {
		if exists || p.OverwriteSchedules {
			c.request = func(ctx context.Context) error { return explain(schedules.Cancel(ctx, route), route+"#write") }
		}
		return nil
	}
	switch {
	case p.OverwriteSchedules && c.claimed && p.listed[c.Resource].Applied:
		c.Action = Overwrite
	case !exists:
		c.Action = Create
	}
	c.differs("cron", have.Cron, declared.Cron)
	c.differs("queue", have.Queue, declared.Queue)
	c.differs("job", string(have.Payload), string(declared.Job))
	if have.Single { // which only a schedule without a queue can have
		c.differs("single", "true", "")
	}
	options, onQueue := jobOptionsOf(have), "#send"
	if declared.To.SenderKeepsResults() && options.KeepFinished == nil && options.DefaultKeepFinished == 0 {
		options.DefaultKeepFinished = fitz.DefaultResultKeep // as a typed handle's send does (PL-06)
		kept := contract.Setting{Unit: "ms", Value: uint64(fitz.DefaultResultKeep.Milliseconds())}
		c.differs("default_keep_finished", "", kept.Text())
	}
	if c.Differences == nil {
		return nil
	}
	options.Queue = declared.Queue
	if options.Replace {
		onQueue = "#write"
	}
	c.request = func(ctx context.Context) error {
		_, err := schedules.Define(ctx, route, declared.Cron, declared.Job, options)
		return explain(err, route+"#write", declared.Queue+onQueue)
	}
	return nil
}

func (p *planner) readSchedules(ctx context.Context) error {
	if p.schedules != nil || p.OverwriteSchedules {
		return nil
	}
	p.schedules = map[string]fitz.ScheduleInfo{}
	for s, err := range p.client.Schedule().Describe(ctx, nil) {
		if errors.Is(err, fitz.ErrScheduleUnauthorized) {
			return fmt.Errorf("%w, or --overwrite-schedules", explain(err, "schedule://**#read"))
		} else if err != nil {
			return explain(err)
		}
		p.schedules[s.Route] = s
	}
	return nil
}

// jobOptionsOf returns the options that someone gave a schedule's jobs. A contract cannot declare them,
// and defining the schedule without them would reset them. It goes through the SDK's options, so that a
// new one is kept too.
func jobOptionsOf(s fitz.ScheduleInfo) *fitz.DefineOptions {
	s.TimeZone, s.Single = "", false // the cron expression has the zone
	var options fitz.DefineOptions
	for option, value := range reflect.ValueOf(&options).Elem().Fields() {
		if have := reflect.ValueOf(s).FieldByName(option.Name); have.IsValid() {
			value.Set(have)
		}
	}
	return &options
}
