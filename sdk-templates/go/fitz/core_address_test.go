package fitz

import (
	"strings"
	"testing"
)

func TestAddressLists(t *testing.T) {
	for text, want := range map[string]string{
		"fitz://a,tcp://b:1, ws://c/x,y,unix:///run/a%20b,c": "a:4191,b:1,c:4190,/run/a b,c",
		"ws://a/x,y":        "a:4190",
		"fitzs://a,wss://b": "a:4191,b:4190",
	} {
		if list, err := parseAddresses(text); err != nil || describe(list) != want {
			t.Errorf("%s: %v, %v, want %s", text, list, err, want)
		}
	}
}

func TestBadAddressesNameTheirCause(t *testing.T) {
	pin := "sha256:" + strings.Repeat("aB", 32) + "@"
	for text, want := range map[string]string{
		"fitzs://a,fitz://b":                  "must not mix",
		"unix:///a,fitzs://b":                 "must not mix",
		"fitz://a:1,b:2":                      "needs its scheme",
		"fitz://a,":                           "needs its scheme",
		"fitz://a,http://b":                   "the scheme must be",
		"unix://run/a":                        "unix:///absolute/path",
		"unix:a":                              "unix:///absolute/path",
		"unix:///":                            "unix:///absolute/path",
		"unix:///a?b":                         "unix:///absolute/path",
		"unix:///a%00":                        "unix:///absolute/path",
		"unix:///" + strings.Repeat("a", 107): "has 108 bytes, and the limit is 10",
		"fitzs://sha256:abc@h":                "64 hex digits",
		"fitzs://sha256@h":                    "64 hex digits",
		"fitz://" + pin + "h":                 "needs TLS",
		"ws://" + pin + "h":                   "needs TLS",
		"unix://" + pin + "/a":                "needs TLS",
	} {
		if _, err := parseAddresses(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
