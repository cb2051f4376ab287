package main

import (
	"errors"
	"testing"
)

func TestRestateIsMissingWithoutANetworkNamespace(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	b := &bench{ctx: t.Context()}
	if _, err := b.startIn(restateServer, t.TempDir()); !errors.Is(err, errMissing) || restateProgram.prepared {
		t.Error(err, restateProgram.prepared)
	}
}
