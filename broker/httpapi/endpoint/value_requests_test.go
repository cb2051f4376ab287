package endpoint

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestLargeResultNeedsFormat14(t *testing.T) {
	complete := func(result string) error {
		body := fmt.Appendf(nil, `{"route":"queue://a/b/c","receipt":"%048d",%s}`, 1, result)
		request := Request{Body: body, Limits: new(bounds.Default()), Format: func() uint64 { return 13 }}
		_, err := lookup("queue.complete").Call(t.Context(), new(script), request)
		return err
	}
	largest := strings.Repeat("x", bounds.QueueResultBytesMax)
	for _, result := range []string{`"result":"x` + largest + `"`, fmt.Sprintf(`"result_file":{"id":"%032d","size":20000}`, 1)} {
		if err := complete(result); !hasCode(err, wire.CodeQueueFull) || !strings.Contains(err.Error(), "cluster is upgraded") {
			t.Errorf("%.20s: got %v", result, err)
		}
	}
	if err := complete(`"result":"` + largest + `"`); err != errSent {
		t.Errorf("a result that is not large: got %v", err)
	}
}
