package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
)

// An issuer that is away does not end the program, and a signal still does.
func TestSignalEndsTheWaitForAnIssuer(t *testing.T) {
	signals, asked := make(chan os.Signal, 1), 0
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked++
		if asked == 2 {
			signals <- syscall.SIGTERM
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer issuer.Close()
	args := []string{"--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--storage", "memory",
		"--auth", "token", "--family", "dev=1", "--jwks", "i=" + issuer.URL}
	var stderr output
	code := run(args, noEnvironment, io.Discard, &stderr, signals)
	if log := stderr.String(); code != program.ExitDone || !strings.Contains(log, "503") || strings.Contains(log, "listening") {
		t.Errorf("exit %d: %s", code, log)
	}
}

// In a container the health check has the image's variables, but not the broker's arguments.
func TestHealthcheckFindsTheArgumentsOfTheContainer(t *testing.T) {
	serve := func(status int) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	healthy, other := serve(http.StatusOK), serve(http.StatusServiceUnavailable)
	for _, test := range []struct {
		init, admin string // the command line of process 1, and FITZ_ADMIN
		want        int
	}{
		{"fitzd --admin " + healthy, other, program.ExitDone},
		{"/sbin/docker-init -- /usr/bin/fitzd serve --admin " + healthy, other, program.ExitDone},
		{"fitzd", healthy, program.ExitDone},
		{"fitzd healthcheck", healthy, program.ExitDone},
		{"/sbin/init --admin " + other, healthy, program.ExitDone},
		{"fitzd --admin " + other, healthy, program.ExitFailed},
	} {
		fitzd := program.Program{Name: "fitzd", InitCmdline: written(t, "cmdline", strings.ReplaceAll(test.init+" ", " ", "\x00"))}
		env := map[string]string{"FITZ_AUTH": "token", "FITZ_ADMIN": test.admin}
		var stderr output
		if code := fitzd.Run([]string{"healthcheck"}, func(name string) string { return env[name] }, io.Discard, &stderr, nil); code != test.want {
			t.Errorf("%s: exit %d: %s", test.init, code, stderr.String())
		}
	}
}
