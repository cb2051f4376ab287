package commit

import (
	"strings"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
)

// commitJob has the options of a commit's "queue send" line.
type commitJob struct {
	entry fitz.QueueEntry
	flow  fitz.CommitSendOptions
}

// cutJobOptions removes the flags from a commit's "queue send" line, and reads them as the command
// of that name does. The first words, up to required, are operands whatever they look like.
func cutJobOptions(words []string, required int) (rest []string, job commitJob, err error) {
	if len(words) <= required || !strings.HasPrefix(words[required], "--") {
		return words, job, nil
	}
	var flags struct {
		Entry jobflags.Entry `embed:""`
		Child jobflags.Child `embed:""`
		After []int
	}
	parser, err := kong.New(&flags, input.Flags(), kong.NoDefaultHelp())
	if err != nil {
		return nil, job, err
	}
	parsed, err := parser.Parse(words[required:])
	if err != nil {
		return nil, job, err
	}
	given := cli.FlagsIn(parsed)
	if job.entry, err = flags.Entry.QueueEntry(given); err != nil {
		return nil, job, err
	}
	if given["after"] && len(flags.After) == 0 { // an unset shell variable must not let the job run early
		return nil, job, cli.Usage("--after must not be empty")
	}
	job.flow = fitz.CommitSendOptions{After: flags.After, AllowFailure: flags.Child.AllowFailure}
	job.flow.Parent, err = flags.Child.ParentStep()
	return words[:required], job, err
}
