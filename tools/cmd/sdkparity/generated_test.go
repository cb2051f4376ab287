package main

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func TestOnlyPublicNamesOfGeneratedCodeAreRead(t *testing.T) {
	samples := map[string]struct{ code, want string }{
		"go": {
			"type Mail struct {\n\tTo []string\n\trest int\n}\nfunc (m *Mail) Valid() bool {\n\treturn true\n}\n" +
				"type writer struct {\n\tSize int\n}\nconst (\n\tRed Color = 1\n)\n",
			"Mail Mail.To Mail.Valid Red",
		},
		"typescript": {
			"export class Shop {\n  readonly #client: Client;\n  get stock(): Kv {\n    return x;\n  }\n}\n" +
				"interface $Field {\n  readonly name: string;\n}\nexport const payCodec = $union({\n  tag: ['kind'],\n});\n",
			"Shop Shop.stock payCodec",
		},
		"python": {
			"class Mail:\n    from_: str\n\n    def _check(self):\nclass _Codec:\n    def read(self):\nMAIL_CODEC = _Object(Mail)\n",
			"Mail Mail.from_ MAIL_CODEC",
		},
		"rust": {
			"pub enum Pay {\n    Card(Card),\n}\nimpl Shop {\n    pub fn mail(&self) {\n    fn own() {\n}\nmod codec {\n    pub struct Json;\n}\n",
			"Pay Pay.Card Shop Shop.mail",
		},
		"dotnet": {
			"public sealed record Mail\n{\n    public required string From { get; init; }\n    private int Own() => 1;\n}\n" +
				"file static class Json\n{\n    public static int Codec() => 1;\n}\n",
			"Mail Mail.From",
		},
	}
	for _, l := range languages.Table {
		sample, ok := samples[l.Name]
		if !ok {
			t.Fatalf("%s has no rules or no sample", l.Name)
		}
		if got := strings.Join(publicNames[l.Name].find(sample.code), " "); got != sample.want {
			t.Errorf("%s: got %q, want %q", l.Name, got, sample.want)
		}
	}
}
