package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// warn adds a warning about what was given at a place.
func (b *builder) warn(where, format string, args ...any) {
	b.config.Warnings = append(b.config.Warnings, Problem{where, fmt.Sprintf(format, args...)}.String())
}

// cleaned returns the value of a flag or variable without the quotes and white space around it. A blank value is
// returned unchanged, so that it is not mistaken for an unset one.
func cleaned(typ, text string) string {
	if typ == typeSecret || typ == typePath { // their exact bytes may be in use
		return text
	}
	return cmp.Or(input.Clean(text), text)
}

// items splits the value of the flag or variable from into its items, each of which may have its own quotes. It reports
// a list that could be a single name.
func (b *builder) items(typ, text, from string) []string {
	var items []string
	for _, item := range splitList(text) {
		if item = input.Clean(item); item != "" {
			items = append(items, item)
		}
	}
	if err := input.CheckNames(items); err != nil && typ == typeList {
		problem := Problem{from, err.Error() + `: list the names in the configuration file, each in quotes, as in ["CN=idp,O=acme"]`}
		if !slices.Contains(b.problems, problem) { // a setting may be looked up more than once
			b.problems = append(b.problems, problem)
		}
	}
	return items
}

// path returns the path that the value of the setting name means, or its reference to the secret store.
func (b *builder) path(name string, v given) string {
	if reference := input.Clean(v.text); reload.IsRemote(reference) {
		if !slices.Contains(remoteSettings, name) {
			b.problem(v.from, "%s cannot come from the secret store", name)
		}
		return reference
	}
	path, warning, err := input.Path(v.text, b.env)
	if err != nil {
		b.problem(v.from, "%s: %v", name, err)
		return v.text
	}
	if warning != "" {
		b.warn(v.from, "%s: %s", name, warning)
	}
	return path
}

// spelled returns the value of an enumeration as the specification spells it, or text if it is none of them.
func spelled(values []string, text string) string {
	if value, err := input.Enum(text, values...); err == nil {
		return value
	}
	if strings.EqualFold(text, "warning") && slices.Contains(values, "warn") {
		return "warn"
	}
	return text
}

// isOff reports whether text switches something off.
func isOff(text string) bool {
	on, err := input.Bool(text)
	return err == nil && !on && input.Clean(text) != "0" // which could be meant as a port
}

// limitValue reads the value of a limit in the limit's unit. For an unknown limit its error suggests
// the nearest name.
func limitValue(name, text string) (n int64, err error) {
	var names []string
	var unit string
	for _, b := range bounds.All {
		names = append(names, b.Name)
		if b.Name == name {
			unit = b.Unit
		}
	}
	switch {
	case slices.Contains(removedLimits, name):
		return 0, fmt.Errorf("limit %s does not exist any more: remove it. queue_flow_excess_bytes_max sets the spare "+
			"that started flows have at every limit in bytes", name)
	case !slices.Contains(names, name):
		return 0, fmt.Errorf("limit %q is unknown%s", name, input.Suggestion(name, names))
	case strings.HasSuffix(name, "_ms"), strings.HasSuffix(name, "_ms_max"):
		n, err = input.DurationIn(text, time.Millisecond)
		if err == nil && n > longestMs {
			err = fmt.Errorf("%d is too long", n)
		}
	case unit == "s":
		n, err = input.DurationIn(text, time.Second)
	case strings.Contains(name, "_bytes"), strings.HasPrefix(unit, "bytes"):
		n, err = input.Size(text)
	default:
		n, err = input.Number(text)
	}
	if err != nil {
		return 0, fmt.Errorf("limit %s: %w", name, err)
	}
	return n, nil
}

// rootKeys returns the keys at the top of the configuration file.
func rootKeys() []string {
	keys := []string{keyListeners, keyCluster}
	for _, l := range settings.Listeners {
		keys = append(keys, l.Name)
	}
	for _, s := range settings.All {
		if s.Name != settings.SettingConfig.Name {
			keys = append(keys, s.Name)
		}
	}
	return keys
}
