package driver

import (
	"encoding/json"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz/cmd/fitz-driver/methods"
)

// takeOptions sets c.options from a command's line, and returns the line without those arguments. It leaves a line that
// is no command to the caller's decoding.
func (c *call) takeOptions(line []byte) (rest []byte, _ error) {
	var command struct {
		Cmd  string
		Args map[string]json.RawMessage
	}
	var all map[string]json.RawMessage
	if json.Unmarshal(line, &command) != nil || json.Unmarshal(line, &all) != nil {
		return line, nil
	}
	name := command.Cmd
	if name == "kv.watch" || strings.HasSuffix(name, ".subscribe") || methods.Subscriptions[name] != nil {
		name = "sub.open" // every subscription has its options
	}
	var bad, err error
	if c.options, bad = methods.TakeOptions(name, command.Args); c.options == nil {
		return line, nil
	}
	if all["args"], err = json.Marshal(command.Args); err != nil {
		return line, err
	}
	if rest, err = json.Marshal(all); err != nil {
		return line, err
	}
	return rest, bad
}
