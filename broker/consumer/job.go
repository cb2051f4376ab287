package consumer

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The headers that the broker gives a job (S-93).
const (
	streamHeader       = "fitz-stream"
	offsetHeader       = "fitz-offset"
	timeHeader         = "fitz-time"
	typeHeader         = "fitz-type"
	metadataHeader     = "fitz-metadata"
	metadataSizeHeader = "fitz-metadata-size"
)

var ownHeaders = []string{streamHeader, offsetHeader, timeHeader, typeHeader, metadataHeader, metadataSizeHeader}

// metadataBytesMax is the largest metadata that a header carries.
const metadataBytesMax = 2048

// jobMaker turns the records of one page into jobs.
type jobMaker struct {
	headers   []wire.QueueHeader // reused
	createdMs uint64             // of the last record; those of a commit share it
	created   string
}

// job returns the job of a record. The limits leave room for every record that the broker accepts,
// so an error means that the stored one is invalid.
func (m *jobMaker) job(def *definition, rec *stream.Record) (queue.Job, error) {
	e := wire.QueueEntry{Body: rec.Body, Headers: m.headersOf(rec)}
	if def.Order == wire.StreamConsumerOrderStream {
		e.Group = rec.Route.Text()
	}
	return queue.NewJobWithFiles(def.queue, e, rec.Files)
}

func (m *jobMaker) headersOf(rec *stream.Record) []wire.QueueHeader {
	if m.created == "" || rec.CreatedMs != m.createdMs {
		m.createdMs, m.created = rec.CreatedMs, domain.FormatMs(int64(rec.CreatedMs))
	}
	m.headers = m.headers[:0]
	for _, h := range rec.Headers {
		// A handler may have passed on the headers of its own job. HTTP sinks ignore the case of names.
		if !slices.ContainsFunc(ownHeaders, func(own string) bool { return strings.EqualFold(own, h.Key) }) {
			m.add(h.Key, h.Value)
		}
	}
	m.add(streamHeader, rec.Route.Text())
	m.add(offsetHeader, strconv.FormatUint(rec.Offset, 10))
	m.add(timeHeader, m.created)
	if len(rec.Discriminator) > 0 {
		m.add(typeHeader, string(rec.Discriminator))
	}
	if len(rec.Metadata) > 0 {
		m.addMetadata(rec.Metadata)
	}
	return m.headers
}

func (m *jobMaker) add(key, value string) {
	m.headers = append(m.headers, wire.QueueHeader{Key: key, Value: value})
}

// addMetadata adds the metadata, or its size if it is large or a long route leaves it no room.
func (m *jobMaker) addMetadata(metadata []byte) {
	if len(metadata) <= metadataBytesMax {
		m.add(metadataHeader, base64.StdEncoding.EncodeToString(metadata))
		if domain.HeaderBytes(m.headers) <= bounds.QueueHeadersBytesMax {
			return
		}
		m.headers = m.headers[:len(m.headers)-1]
	}
	m.add(metadataSizeHeader, strconv.Itoa(len(metadata)))
}
