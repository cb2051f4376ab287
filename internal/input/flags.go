package input

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"time"

	"github.com/alecthomas/kong"
)

// Flags makes a parser read durations, booleans, enumerations and whole numbers as this package does, strings with
// the tag type:"file" as a Path, and rejects a list with the tag type:"names" that fails CheckNames.
func Flags() kong.Option {
	standard := kong.NewRegistry().RegisterDefaults()
	options := []kong.Option{
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(durationFlag)),
		kong.KindMapper(reflect.Bool, boolFlag{}),
		kong.KindMapper(reflect.String, enumFlag(standard.ForType(reflect.TypeFor[string]()))),
		kong.NamedMapper("file", kong.MapperFunc(pathFlag)),
		kong.NamedMapper("names", kong.MapperFunc(namesFlag)),
	}
	for _, number := range []any{int(0), int64(0), uint(0), uint32(0), uint64(0)} {
		typ := reflect.TypeOf(number)
		options = append(options, kong.KindMapper(typ.Kind(), numberFlag(standard.ForType(typ))))
	}
	return kong.OptionFunc(func(parser *kong.Kong) error {
		for _, option := range options {
			if err := option.Apply(parser); err != nil {
				return err
			}
		}
		return nil
	})
}

func durationFlag(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("duration", &text); err != nil {
		return err
	}
	d, err := Duration(text)
	target.SetInt(int64(d))
	return err
}

func pathFlag(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("path", &text); err != nil {
		return err
	}
	path, _, err := Path(text, os.Getenv) // the warning is for data directories: here the file that exists is meant
	if target.Kind() == reflect.Slice {   // the flag may be repeated
		target.Set(reflect.Append(target, reflect.ValueOf(path)))
	} else {
		target.SetString(path)
	}
	return err
}

type boolFlag struct{}

func (boolFlag) IsBool() bool { return true }

func (boolFlag) Decode(ctx *kong.DecodeContext, target reflect.Value) error {
	if ctx.Scan.Peek().Type != kong.FlagValueToken {
		target.SetBool(true)
		return nil
	}
	value, err := Bool(ctx.Scan.Pop().String())
	target.SetBool(value)
	return err
}

// enumFlag corrects the case of an enumeration's value. The parser rejects a value that is not in it.
func enumFlag(standard kong.Mapper) kong.MapperFunc {
	return func(ctx *kong.DecodeContext, target reflect.Value) error {
		if err := standard.Decode(ctx, target); err != nil || ctx.Value.Enum == "" {
			return err
		}
		if value, err := Enum(target.String(), ctx.Value.EnumSlice()...); err == nil {
			target.SetString(value)
		}
		return nil
	}
}

// octal matches the numbers that the parser would read as octal, with another result than decimal.
var octal = regexp.MustCompile(`^0+([1-9][0-9]+|[89])$`)

// numberFlag reads a Number, and leaves signs and prefixes such as 0x to the parser.
func numberFlag(standard kong.Mapper) kong.MapperFunc {
	return func(ctx *kong.DecodeContext, target reflect.Value) error {
		token := ctx.Scan.Peek()
		if octal.MatchString(token.String()) {
			return fmt.Errorf("%q has a leading zero", token.String())
		}
		if n, err := Number(token.String()); err == nil {
			ctx.Scan.Pop()
			ctx.Scan.PushTyped(strconv.FormatInt(n, 10), token.Type)
		}
		return standard.Decode(ctx, target)
	}
}

// NumberFlag reads a whole number as Flags does, for a flag that also takes other forms.
func NumberFlag(ctx *kong.DecodeContext, target reflect.Value) error {
	return numberFlag(kong.NewRegistry().RegisterDefaults().ForType(target.Type()))(ctx, target)
}
