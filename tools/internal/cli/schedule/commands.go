// Package schedule is "fitz schedule", whose commands manage cron schedules and receive their
// occurrences.
package schedule

// Commands are the commands of "fitz schedule".
type Commands struct {
	Create createCmd `cmd:"" help:"Create or replace a schedule."`
	Cancel cancelCmd `cmd:"" help:"Remove a schedule, if it exists."`
	Ls     lsCmd     `cmd:"" help:"List schedules with their next run time, queue and misses."`
	Next   nextCmd   `cmd:"" help:"Explain a cron expression and print its next times, without a broker."`
	Watch  watchCmd  `cmd:"" help:"Print occurrences, or run a command for each."`
}
