package main

import (
	"errors"
	"slices"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/scenario"
)

// runOver applies --over to a configuration with the brokers of the tree.
func (r *runCommand) runOver(c *engine.Config) error {
	switch {
	case r.Over == "":
		return nil
	case r.Broker != "" && r.Over != overQUIC:
		return errors.New("--over runs the brokers of the tree, so it takes no other")
	case slices.Contains(r.Transport, scenario.WebSocket):
		return errors.New("--over replaces the transport tcp, and has no cases for ws")
	}
	c.Select.Transports, c.Vectors = []string{scenario.TCP}, nil // vectors involve no connection
	if r.Over == overQUIC {
		c.QUIC = true
		return nil
	}
	c.Broker.SocketFlag = "--unix"
	if r.Over == "embedded" { // fitzd-test hosts it, in real time too
		c.Broker.Real, c.Broker.SocketFlag = c.Broker.Virtual, "--embedded"
	}
	return nil
}
