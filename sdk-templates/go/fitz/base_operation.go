package fitz

import (
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// variant returns an operation under the name that errors and spans have for it, with the capabilities that it needs.
func variant(op sdk.Operation, name string, needs wire.Capabilities) *sdk.Operation {
	op.Name, op.Needs = name, func(sdk.Message) wire.Capabilities { return needs }
	return &op
}
