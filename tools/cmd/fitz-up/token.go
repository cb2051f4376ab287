package main

import (
	"cmp"
	"crypto/rand"
	"os"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// newAdminToken returns a random admin token, or the empty string if the user gives the broker a token or a configuration file.
func newAdminToken(brokerArgs []string) string {
	for _, s := range []settings.Setting{settings.SettingAdminToken, settings.SettingAdminTokenFile, settings.SettingConfig} {
		isFlag := func(arg string) bool { return s.Flag != "" && strings.HasPrefix(arg, "--"+s.Flag) }
		if os.Getenv(s.Env) != "" || slices.ContainsFunc(brokerArgs, isFlag) {
			return ""
		}
	}
	return rand.Text()
}

// adminTokenFile returns the admin token file that the broker's arguments or the environment name.
func adminTokenFile(brokerArgs []string) string {
	flag, file := "--"+settings.SettingAdminTokenFile.Flag, os.Getenv(settings.SettingAdminTokenFile.Env)
	for i, arg := range brokerArgs {
		if value, ok := strings.CutPrefix(arg, flag+"="); ok {
			file = value
		} else if arg == flag && i+1 < len(brokerArgs) {
			file = brokerArgs[i+1]
		}
	}
	return file
}

// currentToken returns the admin token of the brokers, or the empty string if none is known.
// A file is read each time, because the brokers reload it.
func (s *stack) currentToken() (string, error) {
	if s.tokenFile == "" {
		return cmp.Or(s.adminToken, input.Clean(os.Getenv(settings.SettingAdminToken.Env))), nil
	}
	content, err := os.ReadFile(s.tokenFile)
	return input.Clean(string(content)), err
}

// brokerEnvironment passes the token where other users cannot see it, and keeps the page readable without it.
func (s *stack) brokerEnvironment() []string {
	if s.adminToken == "" {
		return os.Environ()
	}
	return append(os.Environ(), settings.SettingAdminToken.Env+"="+s.adminToken, settings.SettingAdminOpenReads.Env+"=true")
}

func (s *stack) tokenLine() string {
	if s.adminToken == "" {
		return ""
	}
	return "  admin token " + s.adminToken + "   (unlocks bodies and changes in the console)\n"
}

func (s *stack) tokenExport() string {
	if s.adminToken == "" {
		return ""
	}
	return " " + settings.SettingAdminToken.Env + "=" + s.adminToken
}
