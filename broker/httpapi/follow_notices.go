package httpapi

import (
	"context"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// followNotices sends the notices that match a selector. The response begins once it is subscribed.
func followNotices(x *exchange) error {
	selector, err := x.routeParameter("selector")
	if err != nil {
		return err
	}
	subscribe := &wire.NoticeSubscribeRequest{Pattern: selector}
	if err := x.session.ask(x.request.Context(), wire.TypeNoticeSubscribe, subscribe, new(wire.NoticeSubscribeReply)); err != nil {
		return err
	}
	var event []byte
	for {
		if err := x.sendEvents(event); err != nil {
			return err
		}
		if event, err = nextNoticeEvent(x); err != nil {
			return err
		}
	}
}

// nextNoticeEvent waits for a push. It returns no event if a keepalive is due first.
func nextNoticeEvent(x *exchange) ([]byte, error) {
	ctx, cancel := context.WithTimeout(x.request.Context(), x.keepalive())
	defer cancel()
	typ, value, err := x.session.Next(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	switch typ {
	case wire.TypeNoticeNotify:
		var notice wire.NoticeNotify
		err := notice.DecodeValue(value)
		return appendEvent(nil, "notice", "", endpoint.AppendNotice(nil, &notice)), err
	case wire.TypeNoticeLost:
		var lost wire.NoticeLost
		err := lost.DecodeValue(value)
		return appendEvent(nil, "lost", "", countJSON(lost.Count)), err
	case wire.TypeSubEnded:
		var ended wire.SubEnded
		if err := ended.DecodeValue(value); err != nil {
			return nil, err
		}
		return nil, endpoint.FromCode(ended.Code, fmt.Sprintf("%s; at least %d notices are lost", ended.Reason, ended.Dropped))
	}
	return nil, fmt.Errorf("a subscription got the message %s", typ)
}
