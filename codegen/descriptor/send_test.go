package descriptor

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

func TestEntryThatACommitCannotSendIsRejected(t *testing.T) {
	const noAttempts = "commit.part.send needs the same field max_attempts"
	attempts := func(queue *model.Domain) *model.Field { return queue.Struct("entry").Fields[3] }
	for _, c := range []struct {
		want   string
		change func(queue, commit *model.Domain)
	}{
		{noAttempts, func(queue, _ *model.Domain) { attempts(queue).Unit = "ms" }},
		{noAttempts, func(queue, _ *model.Domain) { attempts(queue).Type = "u64" }},
		{noAttempts, func(queue, _ *model.Domain) { attempts(queue).Presence.Kind = model.Always }},
		{"commit.header needs the same field key", func(_, commit *model.Domain) {
			commit.Struct("header").Fields[0].Name = "name"
		}},
		{"need a part send", func(_, commit *model.Domain) {
			for _, v := range commit.Union("part").Variants {
				v.Name += "_one"
			}
		}},
	} {
		spec := project(t)
		c.change(spec.Domain("queue"), spec.Domain("commit"))
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}
