package fields

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/input"
)

const secretBytesMax = 64 << 10

// String returns a setting as it is written.
func (m *Map) String(key, otherwise string) string {
	value := m.value(key)
	if value == nil {
		return otherwise
	}
	if value.Kind != yaml.ScalarNode {
		m.Fail(key, "expected a single value")
		return otherwise
	}
	if strings.HasPrefix(value.Tag, "!") && !strings.HasPrefix(value.Tag, "!!") {
		m.Fail(key, "quote a value that begins with !")
	}
	if strings.HasPrefix(value.Value, "“") || strings.HasPrefix(value.Value, "‘") {
		m.Fail(key, "the value is in typographic quotes: use straight ones")
	}
	return value.Value
}

// Required returns a string that must be given and not empty.
func (m *Map) Required(key string) string {
	text := m.String(key, "")
	if text == "" {
		m.Fail(key, "missing")
	}
	return text
}

// Strings returns a list, or a single value as a list.
func (m *Map) Strings(key string) (list []string) {
	value := m.value(key)
	if value == nil {
		return nil
	}
	if value.Kind != yaml.SequenceNode {
		return []string{m.String(key, "")}
	}
	for _, item := range value.Content {
		if item.Kind != yaml.ScalarNode {
			m.Fail(key, "expected a list of values")
			return nil
		}
		list = append(list, item.Value)
	}
	return list
}

func parsed[T any](m *Map, key string, otherwise T, parse func(string) (T, error)) T {
	if !m.Has(key) {
		if m.written(key) { // the default would silently replace a requirement or a limit
			m.Fail(key, "has no value")
		}
		return otherwise
	}
	value, err := parse(m.String(key, ""))
	if err != nil {
		m.Fail(key, "%v", err)
		return otherwise
	}
	return value
}

func within[T ~int64](m *Map, key string, otherwise, least, most T, parse func(string) (T, error)) T {
	value := parsed(m, key, otherwise, parse)
	if m.Has(key) && (value < least || value > most) {
		m.Fail(key, "must be from %v to %v, not %v", least, most, value)
		return otherwise
	}
	return value
}

// Int returns a whole number from least to most.
func (m *Map) Int(key string, otherwise, least, most int) int {
	return int(within(m, key, int64(otherwise), int64(least), int64(most), input.Number))
}

// Size returns a number of bytes from least to most, which may have a unit such as MiB.
func (m *Map) Size(key string, otherwise, least, most int) int {
	return int(within(m, key, int64(otherwise), int64(least), int64(most), input.Size))
}

// Duration returns a time such as 30s, from least to most.
func (m *Map) Duration(key string, otherwise, least, most time.Duration) time.Duration {
	return within(m, key, otherwise, least, most, input.Duration)
}

// Bool returns true or false.
func (m *Map) Bool(key string, otherwise bool) bool { return parsed(m, key, otherwise, input.Bool) }

// Enum returns one of values. Case does not count, and a hyphen or a space stands for an underscore.
func (m *Map) Enum(key, otherwise string, values ...string) string {
	return parsed(m, key, otherwise, func(text string) (string, error) {
		if value, err := input.Enum(strings.NewReplacer("-", "_", " ", "_").Replace(text), values...); err == nil {
			return value, nil
		}
		return input.Enum(text, values...)
	})
}

// Path returns the path of a file, or "" if the setting is absent.
func (m *Map) Path(key string) string {
	if !m.Has(key) {
		return ""
	}
	if m.doc.dir == "" {
		m.Fail(key, "only the runner's file can name a file")
		return ""
	}
	path, _, err := input.Path(m.Required(key), os.Getenv)
	if err != nil {
		m.Fail(key, "%v", err)
	}
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(m.doc.dir, path)
}

// Secret returns the setting key, or the content of the file that key_file names, or "" without either.
func (m *Map) Secret(key string) string { return m.secret(key, false) }

// OptionalSecret is Secret for a setting whose file may be empty, which means that there is no secret.
func (m *Map) OptionalSecret(key string) string { return m.secret(key, true) }

func (m *Map) secret(key string, optional bool) string {
	secret := m.String(key, "")
	if content, given := m.File(key+"_file", secretBytesMax); given {
		if secret != "" {
			m.Fail(key, "give either %s or %s_file", key, key)
		}
		secret = strings.TrimRight(string(content), "\r\n")
		if optional && input.Blank(content) {
			secret = ""
		} else if secret == "" {
			m.Fail(key+"_file", "the file is empty")
		}
	}
	if secret != "" {
		m.doc.secrets = append(m.doc.secrets, secret)
	}
	return secret
}

// Secrets returns every secret of the document that was read so far.
func (m *Map) Secrets() []string { return slices.Clone(m.doc.secrets) }
