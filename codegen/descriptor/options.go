package descriptor

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// OptionsType is the options of a hand-written method. A backend generates the type, its defaults, its checks and the
// conformance driver's decoding. What the options do is hand-written.
type OptionsType struct {
	*model.OptionsType
	// Options are the type's own options, followed by those that it takes from other types.
	Options []*Option
	// Takes says where the taken options come from, so that a backend can convert this type to each of those.
	Takes []*TakenOptions
}

// TakenOptions is a set of options that one type shares with another. Exactly one of Type and Method is set.
type TakenOptions struct {
	// Name is the name of the other type.
	Name string
	// Type is the other type, if it belongs to a hand-written method.
	Type *OptionsType
	// Method is the generated method that has the other type. That method checks the options.
	Method  *Method
	Options []*Option
}

// OptionKind is what an option holds. No number or duration is negative.
type OptionKind string

// The kinds of options, by their names in the specification.
const (
	BoolOption     OptionKind = "bool"
	CountOption    OptionKind = "count"  // a whole number of 32 bits
	SizeOption     OptionKind = "size"   // a whole number of the platform's width
	NumberOption   OptionKind = "number" // a whole number of 64 bits
	IDOption       OptionKind = "id"     // a number that dynamic languages also accept as a decimal string
	RealOption     OptionKind = "real"
	DurationOption OptionKind = "duration"
	SecondsOption  OptionKind = "seconds" // a duration that must be whole seconds
	TimeOption     OptionKind = "time"
	StringOption   OptionKind = "string"
	StringsOption  OptionKind = "strings"
	KeyOption      OptionKind = "key"    // bytes or a string
	WordOption     OptionKind = "word"   // a value of the enumeration that Of names
	ObjectOption   OptionKind = "object" // a value of the hand-written type that Of names
)

// IsDuration reports whether the option is a length of time. Its amounts are then in milliseconds.
func (k OptionKind) IsDuration() bool { return k == DurationOption || k == SecondsOption }

// IsWhole reports whether the option is a whole number.
func (k OptionKind) IsWhole() bool {
	return k == CountOption || k == SizeOption || k == NumberOption || k == IDOption
}

// HasRange reports whether the option is a number or a duration, so that it has a least value.
func (k OptionKind) HasRange() bool { return k.IsWhole() || k.IsDuration() || k == RealOption }

// Option is one option of a hand-written method.
type Option struct {
	*model.Option
	Kind OptionKind
	// Min and Max limit a number or a duration. A nil Min means 0, and a nil Max means what the type can hold.
	Min, Max *Amount
	// Default is the default of a number or a duration. If it is nil, the option is zero or unset by default.
	Default *Amount
	// DefaultTrue says that a bool is true by default.
	DefaultTrue bool
	// DefaultWord is the default of a word. It is empty for one that is taken from a generated method.
	DefaultWord string
	// Value is set if the option is taken from a generated method, which then decides its type and checks it.
	Value *Value
}

// Amount is a number or a duration.
type Amount struct {
	// Value is in milliseconds for a duration.
	Value float64
	// Bound is the limit that has this value, if there is one.
	Bound *model.Bound
}

// In returns the options that the SDK of a language has.
func (t *OptionsType) In(language string) []*Option {
	return slices.DeleteFunc(slices.Clone(t.Options), func(o *Option) bool { return !o.IsIn(language) })
}

// Option returns the option with a name, or nil.
func (t *OptionsType) Option(name string) *Option {
	if i := slices.IndexFunc(t.Options, func(o *Option) bool { return o.Name == name }); i >= 0 {
		return t.Options[i]
	}
	return nil
}

// IsIn reports whether the SDK of a language has the option.
func (o *Option) IsIn(language string) bool {
	return o.SDKs == nil || slices.Contains(o.SDKs, language)
}

// IsOptional reports whether no valid value stands for "unset", so that the option's type needs a null or a None.
// Go uses the zero value for that, unless the option is Nullable.
func (o *Option) IsOptional() bool {
	return o.Nullable || o.Kind == TimeOption || o.Kind == ObjectOption || o.Min != nil && o.Default == nil
}

// DriverName returns the name of the option among the arguments of a conformance driver's command.
func (o *Option) DriverName() string {
	if o.Kind.IsDuration() || o.Kind == TimeOption {
		return o.Name + "_ms"
	}
	return o.Name
}
