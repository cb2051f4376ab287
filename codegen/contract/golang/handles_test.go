package golang

import (
	"regexp"
	"slices"
	"testing"
)

// PL-09
func TestOnlyHandlesOfStreamConsumersCheckForThem(t *testing.T) {
	file, err := Generate(parse(t, "shop", `types: {T: {type: string, enum: [a]}}
queues: {plain: {route: "queue://a/b/plain", job: T}}
streams: {log: {route: "stream://a/b/log", record: T}}
consumers:
  fed: {route: "queue://a/b/fed", of: log}
  answered: {route: "queue://a/b/answered", of: log, result: T, policy: {keep_finished: 1h}}
`))
	if err != nil {
		t.Fatal(err)
	}
	var checked []string
	for _, match := range regexp.MustCompile(`/(\w+)"\)\.WithConsumerCheck\(\)`).FindAllSubmatch(file.Content, -1) {
		checked = append(checked, string(match[1]))
	}
	if slices.Sort(checked); !slices.Equal(checked, []string{"answered", "fed"}) {
		t.Errorf("the handles of %q check for a consumer", checked)
	}
}
