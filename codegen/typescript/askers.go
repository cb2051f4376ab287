package typescript

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// filesOf returns the list that names the large bodies and attachments of a record, or nil.
func filesOf(r *descriptor.Record) *descriptor.Field {
	if i := slices.IndexFunc(r.Fields, (*descriptor.Field).NamesFiles); i >= 0 {
		return r.Fields[i]
	}
	return nil
}

// bodyOf returns the field of a record that can travel as a file, or nil.
func bodyOf(r *descriptor.Record) *descriptor.Field {
	if filesOf(r) == nil {
		return nil
	}
	return r.Find("body")
}

// checkBodies reports a body that the SDK could not move into a file or fetch from one.
func checkBodies(m *descriptor.Method) error {
	for _, body := range []*descriptor.Field{bodyOf(m.Request), bodyOf(m.Reply)} {
		if body != nil && (body.Kind != descriptor.Blob || body.Optional()) {
			return descriptor.Errorf(body.Pos, "a body beside a list of files is bytes that are always present")
		}
	}
	return nil
}

// asker returns the function that carries out a method, and its arguments after the signal. The list of files never
// shows: that function fills or reads it.
func (f *file) asker(m *descriptor.Method) (function string, arguments []string) {
	if m.Attaches() {
		arguments = append(arguments, "options.attachment")
	}
	resends := m.Domain.Name == "queue" && len(m.Idempotent) > 0 // like a send with a key
	switch body, value := bodyOf(m.Request), largeValueKey(m.Request); {
	case value != "" && resends:
		return f.use(valuesModule, "askWithValue"), []string{value, f.use("../durable/resend.js", "exchangeKeyed")}
	case value != "":
		return f.use(valuesModule, "askWithValue"), []string{value}
	case m.SendsMessages():
		return f.use("../durable/sending.js", "askSending"), arguments
	case body != nil:
		parameter := ""
		if len(body.Minus) > 0 {
			parameter = "$r"
		}
		moving := fmt.Sprintf("{ inlineMax: (%s) => %s, named: ($r, $files) => ({ ...$r, %s: $files }) }",
			parameter, f.max(body, "$r."), property(filesOf(m.Request)))
		return f.use("../transfer/bodies.js", "askAttaching"), append(arguments, moving)
	case bodyOf(m.Reply) != nil:
		return f.use("../transfer/bodies.js", "askBody"), []string{"($r) => $r." + property(filesOf(m.Reply))}
	case m.WaitsForWriter:
		return f.use("../durable/writing.js", "askWriting"), nil
	case resends:
		return f.use("../durable/resend.js", "askResending"), nil
	}
	return f.use("../core/method.js", "ask"), nil
}
