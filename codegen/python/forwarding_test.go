package python

import (
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/fitzwire/fitz/codegen/source"
)

func TestOnlyPlainAsyncMethodsAreForwarded(t *testing.T) {
	templates := fstest.MapFS{}
	for name, code := range map[string]string{
		"sync/__init__": "from ._door import Key\n",
		"sync/_door":    "class DoorClient:\n    def own(self) -> None:\n        pass\n",
		"_door/client": `from .entry import Entry, Key

class DoorClient:
    async def knock(
        self, route: str, *entries: Entry, headers: dict[str, tuple[int, int]] | None = None,
    ) -> int:
        """Knocks."""

    async def own(self) -> None:
        """Has a hand-written blocking form."""

    async def unlock(self) -> Key:
        """Returns an async object."""

    @asynccontextmanager
    async def enter(self) -> AsyncGenerator[int, None]:
        """Is no iterator."""
`,
	} {
		templates["python/src/fitzwire/"+name+".py"] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(code, "\n", "\r\n"))}
	}
	f := &file{imports: source.Imports{}, templates: templates}
	f.forward(forwardedClient("door", "DoorClient"))
	if f.err != nil {
		t.Fatal(f.err)
	}
	got := strings.Join(regexp.MustCompile(`(from \.|def |return ).*`).FindAllString(string(f.content()), -1), "\n")
	const want = `from .._door.entry import Entry
def knock(self, route: str, *entries: Entry, headers: dict[str, tuple[int, int]] | None = None) -> int:
return self._connection.run(lambda _client: _client.door.knock(route, *entries, headers=headers))`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
