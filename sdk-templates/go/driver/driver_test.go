package driver

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// talk gives a driver lines, and returns its answers by id and its last line when it has ended.
func talk(t *testing.T, want int, lines ...string) (answers map[string]string, last string) {
	t.Helper()
	var out bytes.Buffer
	if code := Run(strings.NewReader(strings.Join(lines, "\n")), &out, io.Discard); code != want {
		t.Errorf("exit %d, want %d", code, want)
	}
	answers = map[string]string{}
	for i, line := range strings.Split(strings.TrimSpace(out.String()), "\n") {
		var o result
		if err := json.Unmarshal([]byte(line), &o); err != nil {
			t.Fatal(err)
		}
		if i == 0 && (o["ev"] != "hello" || o["protocol"] != 1.0) {
			t.Errorf("first line %s", line)
		}
		if id, ok := o["id"].(float64); ok {
			answers[string('0'+rune(id))] += line
		}
		last = line
	}
	return answers, last
}

// Commands are answered once, whatever is wrong with them, and bye is the last line.
func TestAnswers(t *testing.T) {
	got, last := talk(t, 0,
		`{"id":1,"cmd":"tea.brew"}`,
		`{"id":2,"cmd":"stats","args":{"nonsense":1}}`,
		`{"id":3,"cmd":"lease.release","of":"l1"}`,
		`{"id":4,"cmd":"client.connect","as":"c1","args":{"url":"http://127.0.0.1:1","request_timeout_ms":"20"}}`,
		`{"id":5,"cmd":"cancel","args":{"id":9}}`,
		`{"id":6,"cmd":"lease.finish","of":"l1"}`,
		`{"id":7,"cmd":"rng.seed","args":{"seed":"7"}}`,
	)
	for id, want := range map[string]string{
		"1": `"class":"Unsupported"`, "2": `"class":"DriverError"`, "3": `"class":"DriverError"`,
		"4": `"class":"ConfigError"`,
		"5": `"ok":{"found":false}`, "6": `"class":"DriverError"`, "7": `"ok":{}`,
	} {
		if strings.Count(got[id], want) != 1 || strings.Count(got[id], `"id"`) != 1 {
			t.Errorf("%s: %s, want %s once", id, got[id], want)
		}
	}
	if last != `{"ev":"bye"}` {
		t.Errorf("last line %s", last)
	}
}

// What is no command ends the driver, and it reports that.
func TestNoCommand(t *testing.T) {
	for _, line := range []string{"what?", `{"cmd":"hello"}`} {
		if _, last := talk(t, 1, line, `{"id":1,"cmd":"hello"}`); !strings.Contains(last, `"ev":"fatal"`) {
			t.Errorf("%s: last line %s", line, last)
		}
	}
}

// The reference names every command, and no other.
func TestReferenceNamesEveryCommand(t *testing.T) {
	text, err := os.ReadFile("../../../docs/conformance/driver-protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	named := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z_.]+)`").FindAllSubmatch(text, -1) {
		if name := string(row[1]); strings.Contains(name, ".") || commands[name] != nil {
			named[name] = true
			if commands[name] == nil {
				t.Errorf("there is no command %s", name)
			}
		}
	}
	for name := range commands {
		if !named[name] {
			t.Errorf("the reference does not name %s", name)
		}
	}
	if !slices.Contains(hello["features"].([]string), "vectors") {
		t.Error("vectors are not announced")
	}
}
