package input

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

var (
	// nameStart matches the attributes that X.500 distinguished names start with. Any other text before an equals sign,
	// as in api=orders, is an ordinary name.
	nameStart = regexp.MustCompile(
		`(?i)^\s*(CN|C|L|S|ST|O|OU|DC|UID|STREET|E|EMAILADDRESS|SERIALNUMBER|(OID\.)?\d+(\.\d+)+)=`)
	attribute = regexp.MustCompile(`^\s*[A-Za-z][A-Za-z0-9.-]*=`)
)

// Names splits a list of issuers or audiences at commas, but keeps a distinguished name such as CN=idp,O=acme whole:
// its parts must not become names of their own. A distinguished name extends to the next URL or to the end.
func Names(text string) []string {
	var names []string
	for part := range strings.SplitSeq(text, ",") {
		last := len(names) - 1
		startsURL := strings.Contains(part, "://") && !attribute.MatchString(part)
		switch {
		case strings.TrimSpace(part) == "":
		case last >= 0 && nameStart.MatchString(names[last]) && !startsURL:
			names[last] += "," + part
		default:
			names = append(names, part)
		}
	}
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
	}
	return names
}

// namesFlag splits a value as the parser does, unless it has a distinguished name whose commas are not escaped.
func namesFlag(ctx *kong.DecodeContext, target reflect.Value) error {
	var text string
	if err := ctx.Scan.PopValueInto("names", &text); err != nil {
		return err
	}
	names := kong.SplitEscaped(text, ',')
	if slices.ContainsFunc(names, nameStart.MatchString) && !strings.Contains(text, `\,`) {
		names = Names(text)
	}
	target.Set(reflect.AppendSlice(target, reflect.ValueOf(names)))
	return nil
}
