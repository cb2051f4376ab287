package httpapi

import (
	"encoding/json"
	"strings"
	"testing"
)

//
func TestJitterOfAWaitIsNoChangeOfTheJob(t *testing.T) {
	const notBefore = `,"not_before":"2030-01-01T00:00:09.999Z"`
	const record = `{"state":"blocked","attempts":0,"waits":[{"cause":"group","held_by":"7"},{"cause":"rate"` + notBefore + `}]}`
	sample := func(record string) (s jobSample) {
		if err := json.Unmarshal([]byte(record), &s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	for _, c := range []struct {
		from, to string
		same     bool
	}{
		{"09.999", "09.998", true},
		{"09.999", "10.000", true},
		{"09.999", "10.999", false},
		{"09.999", "08.999", false},
		{notBefore, "", false},
		{`"rate"`, `"paused"`, false},
		{`"7"`, `"8"`, false},
		{`{"cause":"group","held_by":"7"},`, "", false},
		{`"attempts":0`, `"attempts":1`, false},
	} {
		if got := sample(strings.Replace(record, c.from, c.to, 1)).same(sample(record)); got != c.same {
			t.Errorf("with %q for %q, same is %v", c.to, c.from, got)
		}
	}
}
