package main

import (
	"context"
	"errors"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

// star ends the name of a task that there is for every language.
const star = "*"

func hasStar(name string) bool { return strings.HasSuffix(name, star) }

// expand replaces the names that end in a star.
func expand(names, chosen []string) []string {
	var out []string
	for _, name := range names {
		if !hasStar(name) {
			out = append(out, name)
			continue
		}
		for _, language := range chosen {
			if language != languages.Go {
				out = append(out, strings.TrimSuffix(name, star)+language)
			}
		}
	}
	return out
}

// choose returns Go and the languages that were changed, and for each other one a line with the reason. All count as
// changed in continuous integration, and where there is no history.
func choose(ctx context.Context, root string) (chosen, left []string, err error) {
	files, _, err := change.Since(ctx, root, change.Auto)
	all := languages.InCI() || errors.Is(err, change.ErrNoHistory)
	if err != nil && !all {
		return nil, nil, err
	}
	for i := range languages.Table {
		l := &languages.Table[i]
		if !all && l.Name != languages.Go && !l.Changed(files) {
			left = append(left, l.Name+": not changed")
			continue
		}
		switch err := l.Check(ctx); {
		case err == nil:
			chosen = append(chosen, l.Name)
		case errors.Is(err, languages.ErrMissing) && !languages.InCI():
			left = append(left, err.Error())
		default:
			return nil, nil, err
		}
	}
	return chosen, left, nil
}

// leftOut is the line about languages that are left out, with the command that runs them.
func leftOut(left []string) string {
	command := "./task"
	for _, why := range left {
		name, _, _ := strings.Cut(why, ":")
		command += " test:" + name
	}
	return strings.Join(left, ", ") + "; run " + command
}
