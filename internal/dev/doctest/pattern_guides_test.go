package doctest

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

const testingGuide = "docs/guides/testing.md"

// patternExamples are the example programs of every language but Go, whose blocks need no program around them.
var patternExamples = []struct {
	name   string
	guide  string // shows each of its Go blocks in the other languages too
	prints string // ignoring case and underscores, in which the languages' names for constants differ
}{
	{"attachment", "docs/guides/attachments.md", "encoding frames\ncopied frames\n"},
	{"client", "docs/guides/clients.md", "ready\nready with a JWT\nready with TLS\n"},
	{"commit", "docs/guides/commits.md",
		"the job is message 1\nplaced before, so no event and no job were added\ninvoice for 17\n2 in stock\nthe total is 42\n"},
	{"errors", "docs/guides/errors.md", "config.invalid applied nothing; retry: never\ncancelled\n"},
	{"flow", "docs/guides/flows.md",
		"charged for tea,cups\nshipped label-tea, label-cups\nthe order is completed\nthe last job is blocked\n"},
	{"job", "docs/guides/job-order.md", "1 ready, 2 blocked\nduplicate: false\nduplicate: true\ncompleted exports/42.csv\n" +
		"cancelled 1 delayed\nthe other customer: completed\na payment is dead\n"},
	{"lease", leaseGuide, strings.Repeat("writing with token N\n", 3) +
		"stored 9\nfenced\nstored 10\n" +
		"lease://acme/renderers/1 ada\nada holds it, with 0 waiting\nlease://acme/renderers/3 is held by ada\n" +
		"starting over with 0\nlease://acme/renderers/2 is held\nstop working: client_closed\n"},
	{"message", "docs/guides/queues.md", "delayed\nworking on tea\nworking on gravel\n"},
	{"notice", "docs/guides/notices.md", "notice://acme/builds/41/done green\nonly other members hear it on notice://acme/cache/**\n"},
	{"outbox", "docs/guides/acknowledgements.md", "100 stored, 0 abandoned\n"},
	{"rpc", "docs/guides/rpc.md", "hello, Ada\nhello, \nAda\n"},
}

// continuedGuides show further blocks of the programs in patternExamples.
var continuedGuides = []string{
	"docs/guides/job-status.md", "docs/guides/job-rates.md", "docs/guides/job-changes.md", "docs/guides/job-callbacks.md",
	"docs/guides/flow-handlers.md", "docs/guides/flow-changes.md", "docs/guides/testing-flows.md", observerGuide,
	"docs/guides/flow-cancel.md", "docs/guides/flow-lives.md",
}

// goPatternExamples are the Go programs for the patterns that a guide describes without a block, with what they print.
var goPatternExamples = map[string]string{
	"attachment": "copied frames\n",
	"client":     "ready with a JWT\nready with TLS\n",
	"commit":     "invoice for 17\n2 in stock\nthe total is 42\n",
	"errors":     "cancelled\n",
	"job":        "duplicate: false\nduplicate: true\n",
	"notice":     "only other members hear it on notice://acme/cache/**\n",
	"outbox":     "100 stored\n",
	"lease": "working on a shard\nstored 9\nfenced\nstored 10\n" +
		"lease://acme/renderers/1 ada\nada holds it, with 0 waiting\nlease://acme/renderers/3 is held by ada\n",
}

// Each of goPatternExamples prints what it should against an empty broker.
func TestGoPatternExamples(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	for name, want := range goPatternExamples {
		t.Run(name, func(t *testing.T) {
			env := []string{fitz.EnvURL + "=" + startBroker(t)}
			if name == "client" {
				env = append(env, startSecuredBrokers(t)...)
			}
			ctx, stop := context.WithTimeout(t.Context(), toolTimeout)
			defer stop()
			command := []string{"go", "run", "./sdk-templates/go/examples/" + name}
			if got := runProgram(ctx, t, command, env...); got != want {
				t.Errorf("printed\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// fencingToken matches a broker's fencing token in an example's output. It depends on the time.
var fencingToken = regexp.MustCompile(`token \d{16}\b`)

// testPatternExamples runs each example of a language against an empty broker with a disk.
func testPatternExamples(t *testing.T, l *languages.Language) {
	fold := func(text string) string { return strings.ToLower(strings.ReplaceAll(text, "_", "")) }
	for _, example := range patternExamples {
		t.Run(l.Name+"/"+example.name, func(t *testing.T) {
			t.Parallel()
			env := []string{fitz.EnvURL + "=" + startBroker(t)}
			if example.name == "client" {
				env = append(env, startSecuredBrokers(t)...)
			}
			ctx, stop := context.WithTimeout(t.Context(), toolTimeout)
			defer stop()
			got := fencingToken.ReplaceAllString(runProgram(ctx, t, exampleCommand(l, example.name), env...), "token N")
			if fold(got) != fold(example.prints) {
				t.Errorf("printed\n%s\nwant\n%s", got, example.prints)
			}
		})
	}
}

// startSecuredBrokers starts a broker that requires a JWT, and one that also requires mutual TLS. It returns the
// environment variables by which the client guide's example finds them and its credentials.
func startSecuredBrokers(t *testing.T) []string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	brokerFiles, clientFiles := t.TempDir(), t.TempDir()

	secret, secretFile := []byte(strings.Repeat("s", 64)), filepath.Join(brokerFiles, "secret")
	check(os.WriteFile(secretFile, secret, 0o600))
	token, err := devtoken.Mint(secret, devtoken.Claims{
		Subject: "worker", Audience: []string{settings.DevelopmentAudience}, Expires: time.Now().Add(time.Hour),
		Family: "acme", Permissions: []string{"lease://**#read"},
	})
	check(err)
	check(os.WriteFile(filepath.Join(clientFiles, "token"), []byte(token), 0o600))

	authority, err := devcert.New("guides")
	check(err)
	ca, err := authority.Write(clientFiles)
	check(err)
	issue := func(leaf devcert.Leaf, dir string) (cert, key string) {
		pair, err := authority.Issue(leaf)
		check(err)
		cert, key, err = pair.Write(dir)
		check(err)
		return cert, key
	}
	issue(devcert.Leaf{Name: "worker", Client: true}, clientFiles)
	cert, key := issue(devcert.Leaf{Name: "broker", Hosts: []string{"broker.example.org"}}, brokerFiles)

	auth := []string{"--auth=token", "--family=acme=1", "--hmac-secret-file=" + secretFile}
	tls := []string{"--tls-cert=" + cert, "--tls-key=" + key, "--tls-client-ca=" + ca, "--tls-client-auth=required"}
	return []string{
		"TOKEN_URL=" + startBroker(t, auth...), "ACCESS_TOKEN=" + token,
		"TLS_URL=fitzs" + strings.TrimPrefix(startBroker(t, slices.Concat(auth, tls)...), "fitz"), "SECRETS=" + clientFiles,
	}
}

// The testing guide shows the worker test of each SDK's README, which the tests of that SDK run.
func TestTestingGuideShowsEveryLanguage(t *testing.T) {
	for language, sdk := range map[string]string{"ts": "typescript", "python": "python", "rust": "rust", "csharp": "dotnet"} {
		shown := guideBlocks(t, testingGuide, language)
		if len(shown) == 0 {
			t.Errorf("%s has no example in %s", testingGuide, sdk)
		}
		for _, block := range shown {
			if page := "generated/" + sdk + "/README.md"; !strings.Contains(read(t, page), block.Text) {
				t.Errorf("%v is not a part of %s", block, page)
			}
		}
	}
}
