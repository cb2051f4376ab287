package strictjson

import (
	"fmt"
	"testing"
)

func TestValuesAreKeptByteForByte(t *testing.T) {
	text := []byte(`{ "a" : [ 1.0 , {"b":"]\\"} ] , "a":[ ], "\":," : ["[[["] }`)
	var got string
	for key, value := range Members(text) {
		got += string(key)
		for i, item := range Items(value) {
			got += fmt.Sprintf("<%d %s>", i, item)
		}
	}
	if want := `"a"<0 1.0><1 {"b":"]\\"}>"a""\":,"<0 "[[[">`; got != want || Depth(text) != 3 {
		t.Errorf("got %s at depth %d, want %s", got, Depth(text), want)
	}
}

func TestOnlyHalfOfASurrogatePairIsRejected(t *testing.T) {
	for value, want := range map[string]string{
		`"\ud83d\ude00"`: "\U0001f600", `"\ufffd"`: "\ufffd", `"\\ud83d"`: `\ud83d`,
		`"\ud83d"`: "", `"\ude00\ud83d"`: "", `"\\ufffd\ud83d\n"`: "",
	} {
		if got, err := String([]byte(value)); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v", value, got, err)
		}
	}
}
