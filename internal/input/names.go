package input

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

// CheckNames returns an error if the names that one value lists, separated by commas, may be a single name. Splitting
// the issuer CN=idp,O=acme would admit the issuer O=acme.
func CheckNames(names []string) error {
	if value := strings.Join(names, ","); len(names) > 1 && strings.Contains(value, "=") {
		return fmt.Errorf(`%q has both "=" and a comma, so it could be one name or several`, value)
	}
	return nil
}

// namesFlag splits a value as the parser does, and checks it with CheckNames.
func namesFlag(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("names", &text); err != nil {
		return err
	}
	names := kong.SplitEscaped(text, ',')
	if err := CheckNames(names); err != nil {
		return fmt.Errorf(`%w: repeat the flag for each name, and write a comma in a name as \,`, err)
	}
	target.Set(reflect.AppendSlice(target, reflect.ValueOf(names)))
	return nil
}
