// Package golist runs go list and decodes what it reports.
package golist

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
)

// Packages runs go list in dir, with arguments that include -json, and returns a T for each package.
func Packages[T any](ctx context.Context, dir string, args ...string) ([]T, error) {
	var stderr bytes.Buffer
	list := exec.CommandContext(ctx, "go", append([]string{"list"}, args...)...)
	list.Dir, list.Stderr = dir, &stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w\n%s", list, err, &stderr)
	}
	var packages []T
	for entries := json.NewDecoder(bytes.NewReader(out)); entries.More(); {
		var p T
		if err := entries.Decode(&p); err != nil {
			return nil, fmt.Errorf("%v: %w", list, err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}
