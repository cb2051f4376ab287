package main

import (
	"fmt"
	"strings"
)

// ruleCheck collects the rules of a registry that a package breaks.
type ruleCheck struct{ broken []string }

// require records the message unless the rule holds.
func (c *ruleCheck) require(holds bool, format string, args ...any) {
	if !holds {
		c.broken = append(c.broken, fmt.Sprintf(format, args...))
	}
}

// result returns an error that lists the broken rules, or nil.
func (c *ruleCheck) result(registry string) error {
	if c.broken == nil {
		return nil
	}
	return fmt.Errorf("%s would reject it: %s", registry, strings.Join(c.broken, "; "))
}
