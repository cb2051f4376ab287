package config_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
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

// Kubernetes sets FITZ_HTTP_PORT in every pod of a namespace that has a service named fitz-http.
func TestServiceLinkOfKubernetesIsNotAPort(t *testing.T) {
	for name, address := range map[string]string{"FITZ_HTTP_PORT": "localhost:4190", "FITZ_TCP_PORT": "localhost:4191"} {
		c := load(t, nil, map[string]string{name: "tcp://10.0.0.1:80"})
		listens := slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return l.Address() == address })
		if !listens || len(c.Warnings) != 1 || !strings.HasPrefix(c.Warnings[0], name+": ignored") {
			t.Errorf("%s: listeners %v, warnings %q", name, c.Listeners, c.Warnings)
		}
	}
}

// The image sets FITZ_BIND_ADDR, and its health check passes even if no client can connect.
func TestLoopbackAddressOfTheFileIsAWarningUnderBindAddr(t *testing.T) {
	for _, test := range []struct {
		bind, address string
		warnings      int
	}{{"0.0.0.0", "localhost:4191", 1}, {"0.0.0.0", ":4191", 0}, {"127.0.0.1", "localhost:4191", 0}, {"", "localhost:4191", 0}} {
		file := written(t, "insecure_anonymous: true\ntcp: '"+test.address+"'\n")
		if c := load(t, []string{"--config", file}, map[string]string{"FITZ_BIND_ADDR": test.bind}); len(c.Warnings) != test.warnings {
			t.Errorf("%v: warnings %q", test, c.Warnings)
		}
	}
}
