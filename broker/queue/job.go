package queue

import (
	"errors"
	"fmt"
	"slices"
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
}

// NewJob validates a message for a queue and copies it. It needs no lock.
func NewJob(r pattern.Route, e wire.QueueEntry) (Job, error) {
	if most := bounds.QueueBodyMax - len(r.Text()); len(e.Body) > most {
		return Job{}, fmt.Errorf("the body has %d bytes, and queue_body_max allows %d on this route", len(e.Body), most)
	}
	if e.ExpiresAfter > 0 && e.ExpiresAfter <= e.Delay {
		return Job{}, errors.New("expires_after must be longer than the delay")
	}
	if err := checkHeaders(e.Headers); err != nil {
		return Job{}, err
	}
	return Job{value: joinBody(e.Body, e.Headers), options: details{
		delaySecs: e.Delay, lifetimeSecs: e.ExpiresAfter, maxAttempts: e.MaxAttempts, headerBytes: uint16(headerBytes(e.Headers)),
	}}, nil
}

// attach gives a job its files. It returns why the job cannot have them, or the empty string.
func (j *Job) attach(r pattern.Route, files store.Files) (problem string) {
	j.files = files
	j.options.noteFiles(files)
	return domain.CheckItem(files, len(j.value)-int(j.options.headerBytes), bounds.QueueBodyMax-len(r.Text()))
}

// checkHeaders returns why a delivery could not carry the headers, or nil.
func checkHeaders(headers []wire.QueueHeader) error {
	if len(headers) > bounds.QueueHeadersMax || headerBytes(headers) > bounds.QueueHeadersBytesMax {
		return errors.New("the headers exceed queue_headers_max or queue_headers_bytes_max")
	}
	for i, h := range headers {
		switch {
		case h.Key == "":
			return errors.New("a header name is empty")
		case len(h.Key) > bounds.QueueHeaderNameBytesMax:
			return errors.New("a header name exceeds queue_header_name_bytes_max")
		case !utf8.ValidString(h.Key) || !utf8.ValidString(h.Value):
			return errors.New("a header is not valid UTF-8")
		case slices.ContainsFunc(headers[:i], func(earlier wire.QueueHeader) bool { return earlier.Key == h.Key }):
			return fmt.Errorf("the header name %q occurs twice", h.Key)
		}
	}
	return nil
}
