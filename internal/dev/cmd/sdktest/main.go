// Command sdktest installs and builds the SDKs of languages and runs their unit tests, which --build leaves out. In place
// of a name, all stands for every language whose toolchain is there. With --pack it only writes the packages into a
// folder, and prints their paths. With --bench it runs the benchmarks in place of the tests, with --lint the linters and the
// import rule, and with --selftest it shows that the import rule can fail. A failure in one language does not stop
// the others.
//
//	sdktest [--build | --bench | --lint | --selftest | --pack FOLDER] typescript
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sdktest:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	var mode string
	if len(args) > 0 && slices.Contains([]string{"--build", "--bench", "--lint", "--selftest"}, args[0]) {
		mode, args = args[0], args[1:]
	}
	var out string
	if len(args) > 1 && args[0] == "--pack" {
		out, args = args[1], args[2:]
	}
	if len(args) == 0 {
		return errors.New("want the name of a language, or all")
	}
	chosen, missing, err := languages.Choose(ctx, args)
	if err != nil {
		return err
	}
	for _, reason := range missing {
		fmt.Fprintln(os.Stderr, "left out:", reason)
	}
	var failures []error
	for _, l := range chosen {
		if out != "" {
			files, err := l.Pack(ctx, ".", wire.SpecVersion, out, os.Stderr)
			if err != nil {
				return err
			}
			fmt.Println(cmp.Or(strings.Join(files, "\n"), l.Name+": nothing to pack"))
			continue
		}
		if err := l.Prepare(ctx, ".", os.Stderr); err != nil {
			failures = append(failures, err)
			continue
		}
		commands := map[string][][]string{"": {l.Test}, "--bench": {l.Bench}, "--lint": l.Lint}
		for _, command := range commands[mode] {
			if err := l.Run(ctx, ".", command, os.Stdout); err != nil {
				failures = append(failures, fmt.Errorf("%s: %w", l.Name, err))
			}
		}
		if err := imports(ctx, l, mode); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", l.Name, err))
		}
	}
	return errors.Join(failures...)
}

// imports does what a mode asks of a language's import rule.
func imports(ctx context.Context, l *languages.Language, mode string) error {
	switch mode {
	case "--lint":
		return l.CheckImports(ctx, ".")
	case "--selftest":
		return l.SelfTestImports(ctx, ".", os.Stdout)
	default:
		return nil
	}
}
