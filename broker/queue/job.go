package queue

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Job is a valid message that is not sent yet. It may be sent any number of times.
type Job struct {
	value   []byte // as stored: the body, then the headers
	options details
	files   store.Files
	runAtMs int64 // Unix time; 0 for none
	replace bool
}

// NewJob validates a message for a queue and copies it. It needs no lock.
func NewJob(r pattern.Route, e wire.QueueEntry) (Job, error) {
	if most := bounds.QueueBodyMax - len(r.Text()); len(e.Body) > most {
		return Job{}, fmt.Errorf("the body has %d bytes, and queue_body_max allows %d on this route", len(e.Body), most)
	}
	d := details{
		delayMs:     int64(e.Delay)*1000 + int64(e.DelayFraction),
		lifetimeMs:  int64(e.ExpiresAfter)*1000 + int64(e.ExpiresAfterFraction),
		maxAttempts: e.MaxAttempts, priority: int8(e.Priority), headerBytes: uint16(domain.HeaderBytes(e.Headers)),
	}
	d.setExtras(extras{group: e.Group, unique: e.Unique, keepMs: int64(e.KeepFinished), hasKeep: e.HasKeepFinished})
	switch {
	case d.lifetimeMs > 0 && d.lifetimeMs <= d.delayMs:
		return Job{}, errors.New("expires_after must be longer than the delay")
	case e.HasRunAt && d.delayMs > 0:
		return Job{}, errors.New("run_at cannot be combined with a delay")
	}
	if err := cmp.Or(CheckReplace(e.Replace, e.Unique), checkHeaders(e.Headers)); err != nil {
		return Job{}, err
	}
	return Job{
		value: joinBody(e.Body, e.Headers), options: d, runAtMs: int64(min(e.RunAt, math.MaxInt64)), replace: e.Replace,
	}, nil
}

// CheckReplace rejects the option replace without a unique key, which selects the jobs to cancel.
func CheckReplace(replace bool, unique string) error {
	if replace && unique == "" {
		return errors.New("replace needs a unique key")
	}
	return nil
}

// SendAccess returns the access that sending a job needs. With replace, the job cancels others.
func SendAccess(replace bool) wire.AccessLevel {
	if replace {
		return wire.AccessWrite
	}
	return wire.AccessSend
}

// Controlled reports whether the job has an option that only a domain with CanControl can store.
func (j *Job) Controlled() bool { return j.runAtMs > 0 || j.options.extended() }

// checkOptions is the part of check that concerns the options of a job.
func (f *family) checkOptions(j *Job) verdict {
	if !j.Controlled() {
		return verdict{}
	}
	if !f.domain.CanControl() {
		return verdict{code: wire.CodeQueueFull, text: TextOldFormat}
	}
	switch ahead, longest := j.runAtMs-f.Clock.Wall().UnixMilli(), f.Limits.QueueDelaySecsMax; {
	case ahead/1000 > longest:
		text := fmt.Sprintf("run_at is more than queue_delay_secs_max (%d s) ahead", longest)
		return verdict{code: wire.CodeQueueBadRequest, text: text}
	case j.options.lifetimeMs > 0 && j.options.lifetimeMs <= ahead:
		return verdict{
			code: wire.CodeQueueBadRequest, text: "expires_after counts from sending, and must end after run_at",
		}
	}
	return verdict{}
}

// NewJobWithFiles is NewJob for a message with a large body or an attachment, which the caller holds.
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
func (j *Job) Bytes() int64 { return j.growth().bytes }

// attach gives a job its files. It returns why the job cannot have them, or the empty string.
func (j *Job) attach(r pattern.Route, files store.Files) (problem string) {
	j.files = files
	j.options.noteFiles(files)
	return domain.CheckItem(files, len(j.value)-int(j.options.headerBytes), bounds.QueueBodyMax-len(r.Text()))
}

// checkHeaders returns why a delivery could not carry the headers, or nil.
func checkHeaders(headers []wire.QueueHeader) error {
	if len(headers) > bounds.QueueHeadersMax || domain.HeaderBytes(headers) > bounds.QueueHeadersBytesMax {
		return errors.New("the headers exceed queue_headers_max or queue_headers_bytes_max")
	}
	for _, h := range headers {
		switch {
		case len(h.Key) > bounds.QueueHeaderNameBytesMax:
			return errors.New("a header name exceeds queue_header_name_bytes_max")
		case !utf8.ValidString(h.Key) || !utf8.ValidString(h.Value):
			return errors.New("a header is not valid UTF-8")
		}
	}
	return domain.CheckHeaderNames(headers)
}
