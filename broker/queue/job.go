package queue

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Job is a valid job that is not sent yet. It may be sent any number of times.
type Job struct {
	value    []byte // as stored: the body, then the headers
	options  rows.Details
	files    store.Files
	runAtMs  int64 // Unix time; 0 for none
	replace  bool
	schedule uint64 // see SetSchedule

	// These are for a job that is sent once, as a part of a flow.
	after      *dependencies
	stepCharge int64 // what its steps add to the index
}

// NewJob validates a job for a queue and copies it. It needs no lock.
func NewJob(r pattern.Route, e wire.QueueEntry) (Job, error) {
	if most := bounds.QueueBodyMax - len(r.Text()); len(e.Body) > most {
		return Job{}, fmt.Errorf("the body has %d bytes, and queue_body_max allows %d on this route", len(e.Body), most)
	}
	d := rows.Details{
		DelayMs:     int64(e.Delay)*1000 + int64(e.DelayFraction),
		LifetimeMs:  int64(e.ExpiresAfter)*1000 + int64(e.ExpiresAfterFraction),
		MaxAttempts: e.MaxAttempts, Priority: int8(e.Priority), HeaderBytes: uint16(domain.HeaderBytes(e.Headers)),
	}
	x := rows.Extras{Group: e.Group, Unique: e.Unique, KeepMs: int64(e.KeepFinished), HasKeep: e.HasKeepFinished}
	if !x.HasKeep && e.DefaultKeepFinished > 0 {
		x.KeepMs, x.HasKeep, x.KeepIsDefault = int64(e.DefaultKeepFinished), true, true
	}
	var options fieldset.JobOptions
	options.FromQueueEntry(&e)
	var stored wire.QueueStoredJob
	options.ToQueueStoredJob(&stored)
	x.SetStored(stored)
	d.SetExtras(x)
	switch {
	case d.LifetimeMs > 0 && d.LifetimeMs <= d.DelayMs:
		return Job{}, errors.New("expires_after must be longer than the delay")
	case e.HasRunAt && d.DelayMs > 0:
		return Job{}, errors.New("run_at cannot be combined with a delay")
	}
	if err := cmp.Or(CheckReplace(e.Replace, e.Unique), rows.CheckHeaders(e.Headers)); err != nil {
		return Job{}, err
	}
	return Job{
		value: rows.JoinBody(e.Body, e.Headers), options: d, runAtMs: int64(min(e.RunAt, math.MaxInt64)), replace: e.Replace,
	}, nil
}

// CheckReplace rejects the option replace without a unique key, which selects the jobs to cancel.
func CheckReplace(replace bool, unique string) error {
	if replace && unique == "" {
		return errors.New("replace needs a unique key")
	}
	return nil
}

// spares reports whether a replacement leaves the oldest job with its key to run first, as if that were
// running. It does so only if it will stand behind that job anyway, and never in a pause.
func (j *Job) spares(oldest *backlog.Job) bool {
	own, other := j.options.Extras(), oldest.Extras()
	if !oldest.Overtaken() || own.Group != other.Group || own.Depth != other.Depth {
		return false
	}
	_, queuePaused := oldest.Queue.Pause("")
	_, groupPaused := oldest.Queue.Pause(own.Group)
	return !queuePaused && !groupPaused
}

// SetSchedule names the schedule that sends the job, so that it can take the place of that schedule's dead letter.
func (j *Job) SetSchedule(route string) {
	if x := j.options.Extras(); x.Group != "" && x.Unique != "" {
		sum := sha256.Sum256([]byte(route))
		j.schedule = binary.BigEndian.Uint64(sum[:])
	}
}

// corrects reports whether the job does the work of a dead letter with its unique key. A plain send may be other work
// for the same order.
func (j *Job) corrects(dead *backlog.Job) bool {
	return j.replace || j.schedule != 0 && j.schedule == dead.Extras().Stored().FromSchedule
}

// AuditReplace records that a request is about to cancel the jobs of a queue that have its unique key.
func AuditReplace(s peer.Session, call peer.Call, r pattern.Route) {
	peer.Audit(s, call, r.Text(), "settings", "Replace=true")
}

// SendAccess returns the access that sending a job needs. With replace, the job cancels others.
func SendAccess(replace bool) wire.AccessLevel {
	if replace {
		return wire.AccessWrite
	}
	return wire.AccessSend
}

// NewJobWithFiles is NewJob for a job with a large body or an attachment, which the caller holds.
func NewJobWithFiles(r pattern.Route, e wire.QueueEntry, files store.Files) (Job, error) {
	job, err := NewJob(r, e)
	if err != nil {
		return job, err
	}
	if problem := job.attach(r, files); problem != "" {
		return job, errors.New(problem)
	}
	return job, nil
}

// Bytes returns what the job counts for queue_bytes_max.
func (j *Job) Bytes() int64 { return int64(len(j.value)) + bounds.QueueMessageOverhead }

// attach gives a job its files. It returns why the job cannot have them, or the empty string.
func (j *Job) attach(r pattern.Route, files store.Files) (problem string) {
	j.files = files
	j.options.NoteFiles(files)
	return domain.CheckItem(files, len(j.value)-int(j.options.HeaderBytes), bounds.QueueBodyMax-len(r.Text()))
}

// instance returns the job as it is sent now.
func (j *Job) instance(id uint64, c clock.Clock, now clock.Instant, wall time.Time) *backlog.Job {
	d, due := j.options, wall.UnixMilli()
	if d.LifetimeMs > 0 {
		d.Expiry = now.Add(domain.Ms(d.LifetimeMs))
	}
	switch {
	case j.runAtMs > due:
		d.DelayMs, due = j.runAtMs-due, j.runAtMs
	case d.DelayMs > 0 || d.LifetimeMs > 0:
		due = rows.DueMs(clock.Latest(c, wall), domain.Ms(d.DelayMs))
	}
	sent := &backlog.Job{Details: rows.Share(d), ID: id, Size: uint16(len(j.value) - int(d.HeaderBytes)), DueMs: due}
	sent.At = now.Add(domain.Ms(d.DelayMs))
	return sent
}
