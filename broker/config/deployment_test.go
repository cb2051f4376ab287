package config_test

import (
	"strings"
	"testing"
)

func TestRouteFamiliesIsAListOrACount(t *testing.T) {
	for value, want := range map[string]uint32{"1": 1, "3": 3, "1,2": 2, "1, 2, 3": 3, "3,1": 3, "2,": 2} {
		c := load(t, nil, map[string]string{"FITZ_ROUTE_FAMILIES": value})
		var printed strings.Builder
		if err := c.Print(&printed); err != nil || c.Auth.Families != want || strings.Contains(printed.String(), "families: 1,") {
			t.Errorf("%q: %d families, %v\n%s", value, c.Auth.Families, err, &printed)
		}
	}
	for _, value := range []string{"1,x", "0,1", ",", "1,99999999999"} {
		if got := problems(t, nil, map[string]string{"FITZ_ROUTE_FAMILIES": value}); !strings.HasPrefix(got[0], "FITZ_ROUTE_FAMILIES: ") {
			t.Errorf("%q: %q", value, got)
		}
	}
	problems(t, []string{"--families", "1,2"}, nil)
}

func TestOriginsOnABlockedPortAreAWarning(t *testing.T) {
	const origin = "--websocket-origin https://app.example"
	for args, want := range map[string]string{
		origin:                            "port 4190",
		origin + " --http localhost:6000": "port 6000",
		origin + " --http localhost:4180": "",
		origin + " --http localhost:4180 --tcp localhost:4190": "",
		"": "",
	} {
		got := strings.Join(load(t, strings.Fields(args), nil).Warnings, "\n")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: warnings %q", args, got)
		}
	}
}
