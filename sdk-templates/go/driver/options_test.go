package driver

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestOptionsAreTakenFromTheArguments(t *testing.T) {
	for line, want := range map[string]any{
		`{"args":{"concurrency":3,"timeout_ms":"20","traces":false,"prefetch":null},"cmd":"queue.consume"}`: &fitz.ConsumeOptions{
			Concurrency: 3, Timeout: 20 * time.Millisecond, NoTraces: true,
		},
		`{"args":{"data_id":"18446744073709551615","since_ms":0},"cmd":"stream.read"}`: &fitz.ReadOptions{
			DataID: 1<<64 - 1, Since: time.UnixMilli(0),
		},
		`{"args":{"no_echo":true},"cmd":"notice.subscribe"}`: &fitz.SubscribeOptions{NoEcho: true},
	} {
		var c call
		rest, err := c.takeOptions([]byte(line))
		if err != nil || !reflect.DeepEqual(c.options, want) || !strings.HasPrefix(string(rest), `{"args":{},`) {
			t.Errorf("%s: got %+v and %s, %v", line, c.options, rest, err)
		}
	}
}

func TestUnknownOrMalformedOptionIsReported(t *testing.T) {
	got, _ := talk(t, 0,
		`{"id":1,"cmd":"queue.consume","args":{"no_echo":true}}`,
		`{"id":2,"cmd":"queue.consume","args":{"concurrency":"many"}}`,
	)
	for id, want := range map[string]string{"1": "unknown field", "2": "many"} {
		if !strings.Contains(got[id], `"class":"DriverError"`) || !strings.Contains(got[id], want) {
			t.Errorf("%s: %s, want %s", id, got[id], want)
		}
	}
}
