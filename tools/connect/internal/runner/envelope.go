package runner

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// envelope is a foreign message as the JSON body of a queue message.
type envelope struct {
	Topic   string            `json:"topic,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    *string           `json:"body,omitempty"`
	Base64  []byte            `json:"body_base64,omitempty"`
}

// wrap returns the envelope of a message. It fails for strings that JSON would change.
func wrap(m kind.Message) ([]byte, error) {
	if !utf8.ValidString(m.Topic) {
		return nil, errors.New("the topic is not UTF-8")
	}
	for name, value := range m.Headers {
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			return nil, fmt.Errorf("the header %.40q is not UTF-8", name)
		}
	}
	e := envelope{Topic: m.Topic, Headers: m.Headers}
	if isText(m.Body) {
		e.Body = new(string(m.Body))
	} else {
		e.Base64 = m.Body
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(e)
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
}

// isText reports whether a body is UTF-8 that at most doubles in size as a JSON string.
func isText(body []byte) bool {
	return utf8.Valid(body) && !bytes.ContainsFunc(body, func(r rune) bool {
		return r < ' ' && r != '\n' && r != '\r' && r != '\t'
	})
}

// unwrap returns the message in an envelope.
func unwrap(body []byte) (kind.Message, error) {
	if !utf8.Valid(body) {
		return kind.Message{}, errors.New("it is not UTF-8")
	}
	if !json.Valid(body) {
		return kind.Message{}, fmt.Errorf("it is not JSON: %w", input.JSONSyntax(body))
	}
	var e envelope
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&e); err != nil {
		return kind.Message{}, err
	}
	if (e.Body == nil) == (e.Base64 == nil) {
		return kind.Message{}, errors.New("it needs either body or body_base64")
	}
	m := kind.Message{Topic: e.Topic, Headers: e.Headers, Body: e.Base64}
	if e.Body != nil {
		m.Body = []byte(*e.Body)
	}
	return m, nil
}
