package kv

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// exported is a line of an export, or of a file that another program has written.
type exported struct {
	operation
	expiresAt time.Time // zero for a permanent key
	attached  bool
	file      string // of the attachment; empty if the export has left it out
	fileBytes uint64
	unknown   []string // members
}

var errNoPair = errors.New(`not an object in UTF-8 with "key" or "key_base64", and "value" or "value_base64"`)

// member is a member of a JSON object.
type member struct {
	name  string
	value json.RawMessage
}

// plainName is the same for expires_at, expiresAt and Expires-At: the name in an export if there is
// one, and otherwise lower case without separators.
func (m member) plainName() string {
	name := strings.ToLower(separators.Replace(m.name))
	return cmp.Or(namesInExports[name], name)
}

var namesInExports = map[string]string{
	"keybase64": "key_base64", "valuebase64": "value_base64", "expiresat": "expires_at",
	"attachmentbytes": "attachment_bytes", "attachmentfile": "attachment_file",
}

var separators = strings.NewReplacer("_", "", "-", "", " ", "")

// membersOf returns the members of an object in their order, including repeated ones.
func membersOf(text string) (members []member, err error) {
	if err := json.Unmarshal([]byte(text), &struct{}{}); err != nil {
		if syntax := (*json.SyntaxError)(nil); errors.As(err, &syntax) {
			return nil, fmt.Errorf("%w: byte %d: %w (each object must be on one line)", errNoPair, syntax.Offset, err)
		}
		return nil, errNoPair
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	_, err = decoder.Token()
	for err == nil && decoder.More() {
		name, _ := decoder.Token() // the text is valid
		m := member{name: fmt.Sprint(name)}
		err = decoder.Decode(&m.value)
		members = append(members, m)
	}
	return members, err
}

func parseExported(number int, text string) (x exported, err error) {
	if strings.TrimSpace(text) == "" {
		return x, nil
	}
	members, err := membersOf(text)
	if err != nil {
		return x, err
	}
	var (
		keyText, valueText *string
		keyData, valueData *[]byte
		fileBytes          *uint64
		expiry             importedExpiry
	)
	targets := map[string]any{
		"key": &keyText, "value": &valueText, "key_base64": &keyData, "value_base64": &valueData,
		"expires_at": &expiry, "attachment_bytes": &fileBytes, "attachment_file": &x.file,
		"route": new(json.RawMessage), "version": new(json.RawMessage), // which get and ls print
	}
	for _, m := range members {
		name := m.plainName()
		target, known := targets[name]
		switch {
		case known && target == nil:
			err = errors.New("it is given twice")
		case known:
			err, targets[name] = json.Unmarshal(m.value, target), nil
		case expiryMembers[name] != nil:
			err = expiryMembers[name](&expiry, m.value)
		default:
			x.unknown = append(x.unknown, m.name)
		}
		if wrong, is := errors.AsType[*json.UnmarshalTypeError](err); is {
			return x, fmt.Errorf("%w: %.60q cannot be a JSON %s", errNoPair, m.name, wrong.Value)
		} else if err != nil {
			return x, fmt.Errorf("%.60q: %w", m.name, err)
		}
	}
	key, hasKey := either(keyText, keyData)
	value, hasValue := either(valueText, valueData)
	if !hasKey || !hasValue || !utf8.ValidString(text) { // which the decoder would mend
		return x, errNoPair
	}
	x.operation, x.expiresAt, x.attached = operation{line: number, name: opPut}, expiry.at(time.Now()), fileBytes != nil
	if x.file != "" && (!x.attached || !filepath.IsLocal(x.file)) {
		return x, errors.New(`"attachment_file" must name a file within the directory, and needs "attachment_bytes"`)
	}
	if x.attached {
		x.fileBytes = *fileBytes
	}
	var plain payload.Encoding
	if x.key, err = plain.Key("key", key); err == nil {
		x.value, err = plain.Decode("value", value, payload.BodyMax)
	}
	return x, err
}

// either is the reverse of payload.WithBytes. It reports whether exactly one of the two forms is there.
func either(text *string, data *[]byte) (string, bool) {
	switch {
	case text != nil:
		return *text, data == nil
	case data != nil:
		return string(*data), true
	}
	return "", false
}
