package oracle

import (
	"encoding/binary"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// trialOfOptionalCapabilities is the trial spec, whose SDKs would connect without the capabilities of its fields.
func trialOfOptionalCapabilities(t *testing.T) *Spec {
	spec := trial(t)
	spec.wire.required = spec.wire.bits["lifecycle"]
	return spec
}

func TestExamplesOfMethodsHaveEdgesAndLaterFields(t *testing.T) {
	found := map[string]string{}
	for _, m := range trialOfOptionalCapabilities(t).Methods() {
		for key, cases := range m.(map[string]any) {
			text, err := json.Marshal(cases)
			if err != nil {
				t.Fatal(err)
			}
			found[m.(map[string]any)["name"].(string)+" "+key] = string(text)
		}
	}
	for key, wanted := range map[string][]string{
		"trial.one calls": {
			`"delta":"-9223372036854775808"`, `"delta":"9223372036854775807"`, `"weight":"-5"`, `"weight":"0"`, `"urgent":"false"`,
			`"result":"-9223372036854775808"`, `"history":[2147483647,2147483647]`,
		},
		"trial.one invalid":         {`"delta":"0"`, `"weight":"-6"`, `"weight":"6"`},
		"trial.one_quietly calls":   {`"total":"9223372036854775807"`},
		"trial.many calls":          {`[{"plain":"2"},{"plain":"2","urgent":"false"},{"plain":"2"}]`, `"reply":{"items":[{"plain":2},{"note":`},
		"trial.many unsupported":    {`"capability":"jobs"`, `"capability":"workers"`},
		"trial.one_quietly message": {`"trial.one"`},
	} {
		for _, want := range wanted {
			if !strings.Contains(found[key], want) {
				t.Errorf("%s lack %s: %.2000s", key, want, found[key])
			}
		}
	}
}

func TestOnlyCapabilitiesOfLaterFieldsGetExamples(t *testing.T) {
	var names, high []string
	spec := trialOfOptionalCapabilities(t)
	for _, c := range spec.laterCapabilities() {
		c := c.(map[string]any)
		name := c["name"].(string)
		if spec.wire.bits[name]>>32 != 0 { // listed for its bit above 31, although no call of this spec needs it
			high = append(high, name)
			continue
		}
		names = append(names, name)
		if len(c["supported"].([]any)) == 0 || len(c["unsupported"].([]any)) == 0 || len(c["asked"].([]any)) != 1 {
			t.Errorf("%s lacks calls with it or without it, or is not asked for", c["name"])
		}
	}
	if !slices.Equal(names, []string{"jobs", "workers"}) || !slices.Contains(high, "job_starts") {
		t.Errorf("got %v and %v, want jobs and workers, and job_starts among the high bits", names, high)
	}
	if later := trial(t).laterCapabilities(); len(later) != 1 || later[0].(map[string]any)["name"] != "flow_journal" {
		t.Errorf("want examples only for the optional capability flow_journal, and got %.200v", later)
	}
}

func TestItemsOfAnUploadAreJoinedInOrder(t *testing.T) {
	s := project(t)
	var file []byte
	var want []any
	for _, body := range []string{"a", "b"} {
		entry := item("body", []byte(body))
		record, err := s.EncodeAny("queue.enqueue_batch", Request, item("route", "", "entries", []any{entry}))
		if err != nil {
			t.Fatal(err)
		}
		h, _ := s.header(record)
		file, want = append(binary.BigEndian.AppendUint32(file, uint32(h.value)), record[h.size:]...), append(want, entry)
	}
	request := item("entries", []any{}, "upload", raw16(0))
	if got, err := s.Items("queue.enqueue_batch", request, func([]byte) []byte { return file }); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if got, err := s.Items("queue.enqueue_batch", request, func([]byte) []byte { return file[:len(file)-1] }); err == nil {
		t.Errorf("a file that is cut off has the items %v", got)
	}
}
