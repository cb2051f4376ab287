package commit

import (
	"strings"
	"testing"
)

func TestUnquotedBodyIsShownWithItsQuotes(t *testing.T) {
	const malformed = "a quoted word is unterminated, has an invalid escape or invalid UTF-8, or is not followed by a space"
	for line, want := range map[string]string{
		`queue send queue://r/a/k {"id": 17} --after 0`:  `its body, so one with spaces needs double quotes: write "{\"id\": 17}"`,
		`stream append stream://r/a/k {"name": "tea"}`:   `write "{\"name\": \"tea\"}"`,
		`kv put kv://r/a/k name 'green tea' --ttl 1h`:    `its value, so one with spaces needs double quotes: write "green tea"`,
		`queue send queue://r/a/k "unterminated tea`:     malformed,
		`queue send queue://r/a/k tea --group "open end`: malformed,
	} {
		if _, err := new(Command).parse(1, line); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
