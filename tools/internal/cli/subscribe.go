package cli

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Feed is the method that starts a subscription in one domain, such as the notice client's
// Subscribe.
type Feed func(context.Context, string, *fitz.SubscribeOptions) (*fitz.NoticeSubscription, error)

// Subscribe subscribes to a selector and calls take for count notices, or for all if count is 0. It
// reports the gaps, where notices may be missing.
func (a *App) Subscribe(ctx context.Context, f Feed, selector string, count uint, take func(fitz.Notice) error) error {
	sub, err := f(ctx, selector, nil)
	if err != nil {
		return err
	}
	defer sub.Close()
	a.Note("subscribed to %s", selector)
	for taken := uint(0); count == 0 || taken < count; {
		notice, err := sub.Next(ctx)
		switch {
		case err != nil:
		case notice.Gap != nil:
			err = a.showGap(notice.Gap)
		default:
			taken++
			err = take(notice)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *App) showGap(gap *fitz.NoticeGap) error {
	if a.JSON {
		return a.PrintJSON(a.Events(), map[string]any{"gap": map[string]any{"reason": gap.Reason, "lost": gap.Lost}})
	}
	missing := "something may be missing"
	if gap.Lost > 0 {
		missing = fmt.Sprintf("at least %d are missing", gap.Lost)
	}
	a.Note("gap (%s): %s", gap.Reason, missing)
	return nil
}
