package python

import (
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/source"
)

func TestOnlyAMethodWithDeclaredOptionsGetsAPublicSignature(t *testing.T) {
	const code = `from .._gen.knock_options import KnockOptions

class DoorClient:
    async def _knock(self, routes: Iterable[str], options: KnockOptions) -> int:
        """Knocks."""

    def _ring(self, options: Bell) -> None:
        """Has no declared options."""
`
	knock := &descriptor.OptionsType{OptionsType: &model.OptionsType{}}
	knock.Name = "knock_options"
	for _, name := range []string{"from", "loud"} {
		o := &descriptor.Option{Option: &model.Option{}, Kind: descriptor.BoolOption, DefaultTrue: name == "loud"}
		o.Name = name
		knock.Options = append(knock.Options, o)
	}
	f := &file{
		Protocol:  &descriptor.Protocol{Options: []*descriptor.OptionsType{knock}},
		imports:   source.Imports{},
		templates: fstest.MapFS{"python/src/fitzwire/sync/_door.py": {Data: []byte(code)}},
	}
	f.signatures("sync/_door", "DoorClient", true)
	got := strings.Join(regexp.MustCompile(`(from \.|def |return |routes = |loud: The).*`).FindAllString(string(f.content()), -1), "\n")
	const want = `from .knock_options import KnockOptions
def knock(self, routes: Iterable[str], *, from_: bool | None = False, loud: bool | None = True) -> int:
loud: The default is true.
routes = self._evaluated(routes)
return await self._knock(routes, options={"from_": from_, "loud": loud})
def _knock(self, routes: Iterable[str], options: KnockOptions) -> int:`
	if got != want || f.err != nil {
		t.Errorf("got\n%s\nwant\n%s\nerror: %v", got, want, f.err)
	}
}
