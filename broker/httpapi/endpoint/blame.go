package endpoint

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// blame sets the member of a domain's rejection. The wire carries only a code and a message, but a domain begins its
// message with the field at fault. Any other message gets no member.
func (x *exchange) blame(ctx context.Context, err error) {
	p, ok := err.(*Problem)
	if !ok || p.Status != http.StatusBadRequest || p.Member != "" || p.Code == codeInvalid {
		return
	}
	members := x.endpoint.shape.Request
	found, _ := split(nil, members, bytes.TrimSpace(withoutByteOrderMark(x.Body))) // it has been parsed before
	hasZone := slices.ContainsFunc(found, func(g given) bool { return g.key == "time_zone" })
	switch {
	case hasZone && strings.HasPrefix(p.Message, "cron: unknown time zone"): // the domain joins the two
		p.Member = "time_zone"
	case strings.HasPrefix(p.Code, "attachment."):
		files := slices.DeleteFunc(found, func(g given) bool {
			return g.suffix != httpshape.FileSuffix && members[g.index].Kind != httpshape.Attachment
		})
		if len(files) == 1 {
			p.Member = files[0].key
		} else {
			p.Member = x.firstWrongFile(ctx)
		}
	default:
		p.Member = subject(members, p.Message)
	}
}

// firstWrongFile returns the path of the first file that is unknown or has another size, or "".
func (x *exchange) firstWrongFile(ctx context.Context) string {
	for _, f := range x.named {
		if p, ok := x.checkFile(ctx, f.member, f.file).(*Problem); ok && !p.Retryable {
			return f.member
		}
	}
	return ""
}

// explainMissingJob adds the likely causes to the wire's message for a missing job, which is one word.
func explainMissingJob(err error) {
	if p, ok := err.(*Problem); ok && hasCode(p, wire.CodeQueueMessageNotFound) && strings.HasSuffix(p.Message, wire.TextMessageNotFound) {
		p.Message += ": this queue has no such job; it may be completed or cancelled, or belong to another queue"
	}
}

// subject returns the path of the member that a message begins with or asks for, or "".
func subject(members []httpshape.Member, message string) string {
	var index int
	if _, err := fmt.Sscanf(message, "entry %d:", &index); err == nil {
		if list, _, _ := findMember(members, "entries"); list != nil && list.Kind == httpshape.Array {
			_, rest, _ := strings.Cut(message, ": ")
			return strings.TrimSuffix(fmt.Sprintf("entries[%d].%s", index, subject(list.Members[0].Members, rest)), ".")
		}
	}
	first, rest, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(message, "the "), "a "), " ")
	second, _, _ := strings.Cut(rest, " ")
	_, missing, _ := strings.Cut(message, " need a ")
	for _, name := range []string{first + "_" + second, strings.TrimSuffix(first, ":"), missing} {
		if m, _, _ := findMember(members, name); m != nil {
			return name
		}
	}
	return ""
}
