package main

import (
	"io"
	"os"
	"strings"
	"testing"
)

// One method and its options in every language, with bars for tabs.
var referenceSamples = [][2]string{
	{"go", `member|QueueClient.Send|func(context.Context, string, *fitz.SendOptions) error
member|SendOptions.Wait|time.Duration
member|SendOptions.Window|uint32
member|SendOptions.Order|fitz.Order
member|CommitInsertOptions.TTL|time.Duration
value|Order.any|OrderAny
default|SendOptions.Wait|1m30s`},
	{"typescript", "member|QueueClient.send\nmember|SendOptions.waitMs\nmember|SendOptions.early|readonly early?: boolean;"},
	{"python", "member|QueueClient.send|async (self, route: 'str') -> int\nmember|send_options.wait\nother|Commit.insert(ttl)"},
	{"rust", "member|QueueClient.send\nmember|SendOptions.wait"},
	{"dotnet", "member|FitzQueueClient.SendAsync\nmember|SendOptions.Wait|get\nmember|SendOptions.Wait|init"},
}

// referenceMatrix returns the matrix of the samples, in which a text is replaced.
func referenceMatrix(t *testing.T, old, new string) *matrix {
	t.Helper()
	var apis []api
	for _, sample := range referenceSamples {
		lines, err := parse(sample[0], strings.ReplaceAll(strings.Replace(sample[1], old, new, 1), "|", "\t"))
		if err != nil {
			t.Fatal(err)
		}
		apis = append(apis, api{Name: sample[0], lines: lines})
	}
	m, err := compare(apis, []byte("[]"), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// writeSampleReference enters a tree that has the page of the samples, and returns that page.
func writeSampleReference(t *testing.T) string {
	t.Chdir(t.TempDir())
	writeFile(t, referencePage, "")
	writeFile(t, goSDKFolder+"/send.go", `package fitz
type SendOptions struct {
	// Window limits the jobs. The default
	// is 10,000. It is never rounded.
	Window uint32
}`)
	c := command{out: io.Discard, writeReference: true}
	if _, err := c.checkReference(referenceMatrix(t, "", "")); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestReferenceShowsNamesTypesAndDefaults(t *testing.T) {
	page := strings.ReplaceAll(writeSampleReference(t), "`", "")
	for _, want := range []string{
		"### SendOptions\n\nFor QueueClient.Send.\n",
		"| Wait | waitMs | wait | wait | Wait | duration | 90 s |",
		"| Window | – | – | – | – | integer | 10,000 |",
		"| Order | – | – | – | – | any | unset |",
		"| TTL | – | ttl | – | – | duration | unset |",
		"| – | early | – | – | – | boolean | false |",
		"| Send | send | send | send | FitzQueueClient.SendAsync | route | [SendOptions](#sendoptions) |",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}

func TestStaleReferenceIsFound(t *testing.T) {
	writeSampleReference(t)
	for _, change := range []struct{ old, new, want string }{
		{"", "", ""},
		{"member|SendOptions.waitMs\n", "", "no longer true: | `Wait` | `waitMs` |"},
		{"1m30s", "5s", "| duration | 5 s |"},
		{"member|SendOptions.Order", "member|SendOptions.Key|string\nmember|SendOptions.Order", "missing: | `Key` |"},
	} {
		c := command{out: io.Discard}
		findings, err := c.checkReference(referenceMatrix(t, change.old, change.new))
		got := strings.Join(findings, "\n")
		if err != nil || !strings.Contains(got, change.want) || (got == "") != (change.want == "") {
			t.Errorf("%q for %q: want %q, got %v\n%s", change.new, change.old, change.want, err, got)
		}
	}
}

func TestReferenceIsNotWrittenFromSomeSDKs(t *testing.T) {
	writeSampleReference(t)
	m := referenceMatrix(t, "", "")
	m.languages = m.languages[:4]
	c := command{out: io.Discard, writeReference: true}
	if _, err := c.checkReference(m); err == nil || !strings.Contains(err.Error(), "needs every SDK") {
		t.Errorf("got %v", err)
	}
}
