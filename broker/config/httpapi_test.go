package config_test

import (
	"slices"
	"strings"
	"testing"
)

func TestHTTPAPIIsASettingOfWebSocketListeners(t *testing.T) {
	file := written(t, `
listeners:
  - {transport: websocket, address: "localhost:1", http_api: true}
  - {transport: websocket, address: "localhost:2", http_api: false}
  - {transport: websocket, address: "localhost:3"}
`)
	for flag, want := range map[string][]uint16{"--audit": {1}, "--http-api": {4190, 1, 3}} {
		var printed strings.Builder
		if err := load(t, []string{"--config", file, flag}, nil).Print(&printed); err != nil {
			t.Fatal(err)
		}
		var ports []uint16
		for _, l := range load(t, []string{"--config", written(t, printed.String())}, nil).Listeners {
			if l.HTTPAPI {
				ports = append(ports, l.Port)
			}
		}
		if !slices.Equal(ports, want) {
			t.Errorf("%s: served at %v, want %v", flag, ports, want)
		}
	}
}

func TestInvalidHTTPAPISettings(t *testing.T) {
	for text, want := range map[string]string{
		`listeners: [{transport: tcp, address: "localhost:1", http_api: true}]`: "transport websocket",
		`http_api_hosts: ["fitz:4190"]`:                                         "must be a host name",
	} {
		if got := problems(t, []string{"--config", written(t, text)}, nil); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: %q", text, got)
		}
	}
	if got := load(t, []string{"--http-api", "--http", "off"}, nil).Warnings; len(got) != 1 {
		t.Errorf("warnings: %q", got)
	}
}
