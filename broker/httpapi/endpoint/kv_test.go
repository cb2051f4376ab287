package endpoint_test

import (
	"strings"
	"testing"
)

func TestVersionOfAReadIsAlwaysACondition(t *testing.T) {
	c := start(t)
	for _, found := range []string{`"found":false`, `"found":true`} {
		condition := strings.Replace(pick(c.ok("kv.get", onKey, found, `"version"`), "version"), "version", "if_version", 1)
		c.ok("kv.set", onKey+`,"value":"ada"`+condition)
		c.expect(409, "kv.set", onKey+`,"value":"bob"`+condition, "kv.version_conflict")
	}
}
