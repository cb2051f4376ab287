package contract

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/queuepolicy"
)

// Endings is the name of the setting whose value is a stream's route.
const Endings = "endings"

// timeUnits are the spec's units of durations.
var timeUnits = map[string]time.Duration{"ms": time.Millisecond, "s": time.Second}

// requestFields returns the fields of a request from the tables that the spec generates, without the
// named ones. A number or flag that the spec gains thus needs no change here.
func requestFields(message wire.MessageType, without ...string) []codec.LayoutField {
	i := slices.IndexFunc(wire.Messages, func(m wire.MessageLayout) bool { return m.Type == message && m.Part == wire.Ask })
	return slices.DeleteFunc(slices.Clone(wire.Messages[i].Layout.Fields), func(f codec.LayoutField) bool {
		return slices.Contains(without, f.Name)
	})
}

// policyFields leaves out paused, which operators own.
func policyFields() []codec.LayoutField {
	return requestFields(wire.TypeQueueConfigure, "route", "paused")
}

func retentionFields() []codec.LayoutField {
	return requestFields(wire.TypeStreamSetRetention, "route")
}

// orders lists the values of a consumer's order.
func orders() []string {
	var names []string
	for _, f := range requestFields(wire.TypeStreamUpdateConsumer) {
		if f.Name == "order" {
			for _, n := range f.Names {
				names = append(names, n.Name)
			}
		}
	}
	return names
}

// EmptyPolicy returns a policy in which every setting is zero. Applying it resets a queue.
func EmptyPolicy() *Settings { return emptySettings(policyFields()) }

// EmptyRetention returns a retention in which every setting is zero.
func EmptyRetention() *Settings { return emptySettings(retentionFields()) }

func emptySettings(fields []codec.LayoutField) *Settings {
	s := &Settings{}
	for _, f := range fields {
		s.All = append(s.All, Setting{Name: f.Name, Unit: f.Unit, Flag: f.Type == codec.TypeBool})
	}
	return s
}

// Fill sets every setting in the struct that options points to, such as a fitz.QueueConfigureOptions
// or a fitz.StreamSetRetentionOptions. The struct must be generated from the same fields of the spec.
func (s *Settings) Fill(options any) {
	for _, setting := range s.All {
		field := setting.fieldIn(options)
		if field.Kind() == reflect.Pointer {
			field.Set(reflect.New(field.Type().Elem()))
			field = field.Elem()
		}
		switch {
		case field.Type() == reflect.TypeFor[time.Duration]():
			field.SetInt(int64(setting.Value) * int64(timeUnits[setting.Unit]))
		case setting.Flag:
			field.SetBool(setting.Value != 0)
		case setting.Name == Endings:
			field.SetString(setting.Route)
		default:
			field.SetUint(setting.Value)
		}
	}
}

// From returns the same settings with the values of a struct that the broker has returned, such as a
// fitz.QueueInfo or a fitz.StreamRetention.
func (s *Settings) From(current any) *Settings {
	result := &Settings{}
	for _, setting := range s.All {
		found := Setting{Name: setting.Name, Unit: setting.Unit, Flag: setting.Flag}
		switch field := reflect.Indirect(setting.fieldIn(current)); {
		case !field.IsValid(): // a nil pointer: the setting is unset, or the broker predates it
		case setting.Flag:
			if field.Bool() {
				found.Value = 1
			}
		case setting.Name == Endings:
			found.Route = field.String()
		case field.CanInt():
			found.Value = uint64(field.Int() / int64(timeUnits[setting.Unit]))
		default:
			found.Value = field.Uint()
		}
		result.All = append(result.All, found)
	}
	return result
}

// fieldIn returns the setting's field in a struct. A queue's info has most settings in its Policy,
// and the others as fields of its own.
func (s Setting) fieldIn(holder any) reflect.Value {
	fields, name := reflect.Indirect(reflect.ValueOf(holder)), Pascal(s.Name)
	if policy := fields.FieldByName("Policy"); policy.IsValid() && policy.FieldByName(name).IsValid() {
		fields = policy
	}
	return fields.FieldByName(name)
}

// Equal reports whether two settings have the same value.
func (s Setting) Equal(other Setting) bool { return s.Value == other.Value && s.Route == other.Route }

// IsDefault reports whether the value is zero, false or empty.
func (s Setting) IsDefault() bool { return s.Equal(Setting{}) }

// Text returns the value as a contract would have it: 5, 168h, 1m30s, true.
func (s Setting) Text() string {
	switch {
	case s.Flag:
		return strconv.FormatBool(s.Value != 0)
	case s.Name == Endings:
		return s.Route
	}
	unit, isTime := timeUnits[s.Unit]
	if !isTime || s.Value == 0 {
		return strconv.FormatUint(s.Value, 10)
	}
	text := (time.Duration(s.Value) * unit).String()
	return strings.Replace(strings.Replace(text, "m0s", "m", 1), "h0m", "h", 1)
}

func (r *reader) policy(n *yaml.Node) *Settings {
	before := len(r.found)
	s := r.settings(n, "policy", policyFields())
	if s == nil || len(r.found) > before {
		return s
	}
	var settings fieldset.PolicySettings
	s.Fill(&settings)
	if err := queuepolicy.Check(&settings); err != nil {
		r.add(n, "SETTING", err.Error(), "change or remove one of these settings")
	}
	return s
}

func (r *reader) settings(n *yaml.Node, what string, fields []codec.LayoutField) *Settings {
	if !r.expect(n, yaml.MappingNode, what) {
		return nil
	}
	s := emptySettings(fields)
	s.Pos = r.pos(n)
	var names []string
	for _, f := range fields {
		names = append(names, f.Name)
	}
	for key, value := range pairs(n) {
		i := slices.Index(names, key.Value)
		if i < 0 {
			fix := r.suggest(key.Value, slices.Values(names), "use "+oneOf(names))
			if key.Value == "paused" {
				fix = `use "fitz queue pause", so that a deployment never resumes a queue`
			}
			r.add(key, "SETTING", fmt.Sprintf("a contract's %s has no setting %.60q", what, key.Value), fix)
			continue
		}
		if !r.expect(value, yaml.ScalarNode, key.Value) {
			continue
		}
		setting := &s.All[i]
		setting.Given, setting.Pos = true, r.pos(key)
		switch {
		case setting.Flag:
			if r.boolean(value, key.Value) {
				setting.Value = 1
			}
		case setting.Name == Endings:
			setting.Route = r.endings(value)
		default:
			setting.Value = r.numericSetting(value, &fields[i])
		}
	}
	return s
}

// endings reads the route of one stream, or the empty string for none.
func (r *reader) endings(n *yaml.Node) string {
	if n.Value == "" {
		return ""
	}
	if strings.ContainsAny(n.Value, "*{}") {
		r.add(n, "SETTING", "endings cannot have a wildcard or a parameter", "name one stream, which queues may share")
		return ""
	}
	return r.route(n, Stream.Scheme()).Text
}

func (r *reader) numericSetting(n *yaml.Node, f *codec.LayoutField) uint64 {
	number, err := parseSetting(n.Value, f.Unit)
	if most := largest(f); err != nil || number > most {
		fix := "write " + settingForm(f.Unit, most)
		if strings.HasSuffix(f.Name, "rate") { // which "fitz queue configure" takes with its period, as in 100/5m
			fix += ", and its period in " + f.Name + "_period (default 1s)"
		}
		r.add(n, "SETTING", fmt.Sprintf("%s cannot be %.60q", f.Name, n.Value), fix)
	}
	return number
}

func largest(f *codec.LayoutField) uint64 {
	switch {
	case f.Ranged:
		return f.Most
	case f.Type == codec.TypeU32:
		return math.MaxUint32
	}
	return math.MaxInt64 / uint64(max(timeUnits[f.Unit], 1))
}

// parseSetting reads a value in the spec's unit. A duration needs a unit of its own, because a bare 7
// for keep_dead would delete dead letters after 7 ms.
func parseSetting(text, unit string) (uint64, error) {
	var n int64
	var err error
	switch step, isTime := timeUnits[unit]; {
	case isTime:
		var d time.Duration
		if d, err = input.Duration(text); d%step != 0 {
			err = errors.New("not a whole number of units")
		}
		n = int64(d / step)
	case unit == "bytes":
		n, err = input.Size(text)
	default:
		n, err = input.Number(text)
	}
	if n < 0 {
		err = errors.New("negative")
	}
	return uint64(n), err
}

func settingForm(unit string, most uint64) string {
	switch {
	case timeUnits[unit] != 0:
		return fmt.Sprintf("a duration with a unit, such as 30s, in whole %s and up to %s", unit, Setting{Unit: unit, Value: most}.Text())
	case unit == "bytes":
		return "a size such as 4096, 500MB or 2GiB"
	}
	return fmt.Sprintf("a whole number from 0 to %d", most)
}

func (r *reader) order(n *yaml.Node) string {
	text, ok := r.text(n, "order")
	if ok && !slices.Contains(orders(), text) {
		r.add(n, "SETTING", fmt.Sprintf("order cannot be %.60q", text), "use "+oneOf(orders()))
	}
	return text
}
