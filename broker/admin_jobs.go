package broker

import (
	"context"
	"errors"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// jobControl returns what the admin interface needs for policies, groups and records.
func (in *instance) jobControl() admin.JobControl {
	return admin.JobControl{
		SetPolicy: in.setPolicy, HeldGroups: in.heldGroups, Job: in.queue.Job, Finished: in.queue.Finished,
	}
}

func (in *instance) setPolicy(
	ctx context.Context, family uint32, r pattern.Route, change wire.QueueConfigureRequest,
) error {
	err := in.queue.SetPolicy(ctx, family, r, change)
	if errors.As(err, new(queue.PolicyError)) {
		return admin.InvalidPolicy(err)
	}
	return err
}

// heldGroups fails while the store is not open, because its queues would look empty.
func (in *instance) heldGroups(family uint32, r pattern.Route, limit int) ([]adminapi.HeldGroup, error) {
	if err := in.queue.Available(store.Reading); err != nil {
		return nil, err
	}
	groups, _ := in.queue.HeldGroups(family, r, limit)
	return groups, nil
}
