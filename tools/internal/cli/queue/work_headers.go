package queue

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/envnames"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
)

// headerName returns the part of a header's variable that follows the prefix.
func headerName(header string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case 'a' <= r && r <= 'z':
			return r - 'a' + 'A'
		case 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
			return r
		}
		return '_'
	}, header)
}

// headerVariables returns the headers of a message as entries of an environment, and warns of those
// that it leaves out. A name in lower case with hyphens wins a collision, so no header of a record
// can hide or replace one that the broker has added.
func headerVariables(log *supervise.Log, m *fitz.QueueMessage) (variables []string) {
	uses := map[string]int{}
	for header := range m.Headers {
		uses[headerName(header)]++
	}
	var leftOut []string
	for _, header := range slices.Sorted(maps.Keys(m.Headers)) {
		name, value := headerName(header), m.Headers[header]
		if strings.Contains(value, "\x00") || uses[name] > 1 && header != strings.ToLower(strings.ReplaceAll(name, "_", "-")) {
			leftOut = append(leftOut, header)
		} else {
			variables = append(variables, envnames.HeaderPrefix+name+"="+value)
		}
	}
	if leftOut != nil {
		object := messageObject(m.Route, m.ID)
		object["headers_left_out"] = leftOut
		log.Note(fmt.Sprintf("%s: the command for message %d does not get the headers %q: their values contain NUL, or their "+
			"variable names collide", m.Route, m.ID, leftOut), object)
	}
	return variables
}

// withoutHeaders returns an environment without the headers of the job, if any, that has started fitz.
func withoutHeaders(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(entry string) bool { return strings.HasPrefix(entry, envnames.HeaderPrefix) })
}

// optionVariables returns the group, unique key and priority of a job. They are always set, so that
// a command never inherits those of an outer worker.
func optionVariables(log *supervise.Log, m *fitz.QueueMessage) []string {
	variable := func(name, value string) string {
		if strings.Contains(value, "\x00") {
			object := messageObject(m.Route, m.ID)
			object["variable_left_empty"] = name
			log.Note(fmt.Sprintf("%s: %s of message %d is empty, because its value has a NUL", m.Route, name, m.ID), object)
			value = ""
		}
		return name + "=" + value
	}
	return []string{
		variable("FITZ_GROUP", m.Group), variable("FITZ_UNIQUE", m.Unique), fmt.Sprint("FITZ_PRIORITY=", m.Priority),
	}
}
