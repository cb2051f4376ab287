package broker

import (
	"io"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/internal/instance"
	"github.com/fitzwire/fitz/broker/store"
)

// Check reads every file and reference that the broker would need, without listening anywhere. The
// error names the place where the first wrong one was given.
func Check(c *config.Config, options ...Option) error {
	return host.Check(&newSetup(c, options).Setup)
}

// CheckData checks every invariant of every domain in an engine, and closes it. It writes a line for each domain.
func CheckData(c *config.Config, engine store.Engine, out io.Writer, options ...Option) error {
	return instance.CheckData(newSetup(c, options), engine, out)
}

// Repairs are those of all domains, for a salvage.
func Repairs() []func(*store.Repair) { return instance.Repairs() }
