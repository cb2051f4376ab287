// Package queue is "fitz queue", whose commands send, consume, inspect and change jobs, and manage
// queues and their dead letters.
package queue

// Commands are the commands of "fitz queue".
type Commands struct {
	Send        sendCmd        `cmd:"" help:"Send a message, or one for each line."`
	Receive     receiveCmd     `cmd:"" help:"Print messages and complete them."`
	Work        workCmd        `cmd:"" help:"Run a command for each message."`
	Peek        peekCmd        `cmd:"" help:"Print messages without reserving them."`
	Search      searchCmd      `cmd:"" help:"Find the jobs that contain a text, in any state."`
	Get         getCmd         `cmd:"" help:"Print the state, progress and result of a job."`
	Wait        waitCmd        `cmd:"" help:"Wait until a job has finished, and print its state and result."`
	Steps       stepsCmd       `cmd:"" help:"List the steps of a job: its checkpoints, signals, sleeps and children."`
	Signal      signalCmd      `cmd:"" help:"Store the value of a job's step, which ends its wait or sleep."`
	Cancel      cancelCmd      `cmd:"" help:"Remove waiting jobs by ID, unique key or group, and with --force running ones."`
	RunNow      runNowCmd      `cmd:"" name:"run-now" help:"End the delay or backoff of a job, or the backoff of all."`
	Rerun       rerunCmd       `cmd:"" help:"Send a finished job again, as a new job."`
	Reschedule  rescheduleCmd  `cmd:"" help:"Change when a waiting job is due."`
	SetPriority setPriorityCmd `cmd:"" name:"set-priority" help:"Change the priority of a waiting job."`
	DeadLetter  deadLetterCmd  `cmd:"" name:"dead-letter" help:"Make a waiting job a dead letter."`
	Info        infoCmd        `cmd:"" help:"Print the counts and settings of a queue, and what holds it up."`
	Pause       pauseCmd       `cmd:"" help:"Stop the deliveries of a queue or a group."`
	Resume      resumeCmd      `cmd:"" help:"Resume the deliveries of a paused queue or group."`
	Groups      groupsCmd      `cmd:"" help:"List the groups that are paused, or held by a dead letter."`
	Configure   configureCmd   `cmd:"" help:"Set the limits, retries and retention of a queue."`
	Watch       watchCmd       `cmd:"" help:"Print the backlog whenever a message becomes ready."`
	Ls          lsCmd          `cmd:"" help:"List queues with their backlog."`
	Purge       purgeCmd       `cmd:"" help:"Remove every message of a queue."`
	Dead        struct {
		Ls    deadLsCmd    `cmd:"" help:"List dead letters."`
		Show  deadShowCmd  `cmd:"" help:"Print the bodies of dead letters."`
		Retry deadRetryCmd `cmd:"" help:"Requeue dead letters."`
		Drop  deadDropCmd  `cmd:"" help:"Remove dead letters."`
	} `cmd:"" help:"Manage dead letters: messages that were rejected, expired or failed too often."`
}
