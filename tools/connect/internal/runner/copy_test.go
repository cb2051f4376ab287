package runner

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestCopyHasWhatIsLeftOfItsOriginal(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		record fitz.QueueJobRecord
		want   fitz.SendOptions
		err    error
	}{
		{record: fitz.QueueJobRecord{Attempts: 2}},
		{record: fitz.QueueJobRecord{Group: "g", Priority: -3, Unique: "u"}, want: fitz.SendOptions{Group: "g", Priority: -3}},
		{record: fitz.QueueJobRecord{MaxAttempts: 5, Attempts: 2}, want: fitz.SendOptions{MaxAttempts: 3}},
		{record: fitz.QueueJobRecord{MaxAttempts: 2, Attempts: 4}, want: fitz.SendOptions{MaxAttempts: 1}},
		{
			record: fitz.QueueJobRecord{ExpiresAt: now.Add(1900 * time.Microsecond)},
			want:   fitz.SendOptions{ExpiresAfter: time.Millisecond},
		},
		{record: fitz.QueueJobRecord{ExpiresAt: now.Add(time.Microsecond)}, err: errExpired},
		{record: fitz.QueueJobRecord{ExpiresAt: now.Add(-time.Hour)}, err: errExpired},
	} {
		got, err := original{QueueJobRecord: c.record}.copyOptions(now)
		if err != c.err || err == nil && got != c.want {
			t.Errorf("%+v: %+v, %v", c.record, got, err)
		}
	}
}
