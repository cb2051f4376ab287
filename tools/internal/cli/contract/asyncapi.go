package contract

import (
	"bytes"
	"encoding/json"

	"github.com/fitzwire/fitz/codegen/contract/asyncapi"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

type asyncAPICmd struct {
	AppVersion string  `name:"app-version" default:"1" placeholder:"VERSION" help:"The version of the application in the document (default 1)."`
	Service    *string `placeholder:"NAME" help:"Describe only this service, with the channels and schemas that it uses."`
}

// Help is the long help text.
func (*asyncAPICmd) Help() string {
	return `The document is JSON, which --json puts on one line. Each entry is a channel, and each use of one by a service or a
schedule is an operation. AsyncAPI tools take a document for one application, so give them that of one --service. The
command needs no broker.`
}

// Run prints the document.
func (cmd *asyncAPICmd) Run(a *cli.App, group *Commands) error {
	c, err := group.load(a)
	if err != nil {
		return err
	}
	content := asyncapi.Document(c, cmd.AppVersion)
	if cmd.Service != nil {
		service, err := group.service(c, *cmd.Service)
		if err != nil {
			return err
		}
		content = asyncapi.ServiceDocument(service, cmd.AppVersion)
	}
	var line, indented bytes.Buffer
	if err := a.PrintJSON(&line, content); err != nil {
		return err
	}
	document := &line
	if !a.JSON {
		document = &indented
		if err := json.Indent(document, line.Bytes(), "", "  "); err != nil {
			return err
		}
	}
	_, err = document.WriteTo(a.Stdout)
	return err
}
