package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// compareConsumer compares a consumer with the declared one, or with none.
func (p *planner) compareConsumer(ctx context.Context, c *Change, declared *contract.Entry) error {
	streams, queue := p.client.Stream(), c.Route
	have, err := streams.ConsumerInfo(ctx, queue, nil)
	missing := errors.Is(err, fitz.ErrStreamConsumerNotFound)
	if err != nil && !missing {
		return explain(err, queue+"#read")
	}
	if declared == nil {
		if !missing {
			// Nothing else has the position afterwards, and a new consumer would repeat every record.
			c.differs("streams", have.Selector, "")
			c.differs("position", strconv.FormatUint(have.Position, 10), "")
			c.request = func(ctx context.Context) error {
				_, err := streams.DeleteConsumer(ctx, queue, nil)
				return explain(err, queue+"#write")
			}
		}
		return nil
	}
	selector := declared.Of.Route.Selector()
	order := cmp.Or(fitz.StreamConsumerOrder(declared.Order), fitz.StreamConsumerOrderStream)
	c.differs("streams", have.Selector, selector)
	c.differs("order", string(have.Order), string(order))
	// The window is the operator's, and an update would reset it.
	update := &fitz.StreamUpdateConsumerOptions{Order: order, Window: have.Window}
	filtered := slices.Concat(have.Types, have.ExceptTypes, []string{have.TypePrefix})
	if declared.Of.HasEndings(filtered) { // the filter chooses the callbacks, and a contract cannot declare one
		update.Types, update.ExceptTypes, update.TypePrefix = have.Types, have.ExceptTypes, have.TypePrefix
	} else { // a handle's records have no type, so a filter could skip them all
		c.differs("types", strings.Join(have.Types, ","), "")
		c.differs("except_types", strings.Join(have.ExceptTypes, ","), "")
		c.differs("type_prefix", have.TypePrefix, "")
	}
	switch {
	case missing:
		c.Action = Create
		c.request = func(ctx context.Context) error {
			err := streams.CreateConsumer(ctx, queue, selector, &fitz.StreamCreateConsumerOptions{Order: order})
			return explain(err, selector+"#read", queue+"#write")
		}
	case scopeOf(have.Selector) != scopeOf(selector):
		c.Conflict = fmt.Sprintf("its position in %s means nothing in %s; give the consumer a new route, "+
			`or remove it with "fitz stream consumer rm" to start at the first record`, have.Selector, selector)
	case c.Differences != nil:
		c.request = func(ctx context.Context) error {
			err := streams.UpdateConsumer(ctx, queue, selector, update)
			return explain(err, selector+"#read", queue+"#write")
		}
	}
	return nil
}

// scopeOf returns a selector's leading literal segments, within which a consumer counts its position (S-91).
func scopeOf(selector string) string {
	scope, _, _ := strings.Cut(selector, "*")
	return scope
}

// differs adds a difference, unless the values are equal. The empty string stands for none.
func (c *Change) differs(setting, from, to string) {
	if from != to {
		c.Differences = append(c.Differences, Difference{Setting: setting, From: cmp.Or(from, Unset), To: cmp.Or(to, Unset)})
	}
}
