package contract

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

const schemaFile = "fitz.contract.schema.json"

// starterContract is what init writes, with the application's name for NAME.
const starterContract = `# yaml-language-server: $schema=` + schemaFile + `
contract: NAME
format: ` + contract.Format + `

types:
  Mail:
    description: An email to send.
    type: object
    required: [to, subject]
    properties:
      to: {type: string}
      subject: {type: string}
      text: {type: string}
  Receipt:
    description: The proof that an email was sent.
    type: object
    required: [sentAt]
    properties:
      sentAt: {type: string, format: date-time}

queues:
  mail:
    description: Emails that wait to be sent.
    route: queue://NAME/jobs/mail
    job: Mail
    result: Receipt
    policy: {max_attempts: 5, keep_dead: 168h}

services:
  web: {sends: [mail], awaits: [mail]}
  mailer: {consumes: [mail]}
`

type initCmd struct {
	Name string `arg:"" optional:"" default:"myapp" help:"The application's name, in lower case (default myapp). It names the generated file and the routes' realm."`
}

// Help is the long help text.
func (*initCmd) Help() string {
	return `The contract has one queue with a typed job and result. The schema, ` + schemaFile + `, goes into the same folder. The
command overwrites neither: it fails if the contract exists, and keeps an existing schema.`
}

// Run writes the two files.
func (cmd *initCmd) Run(a *cli.App, group *Commands) error {
	content, err := starter(cmd.Name)
	if err != nil {
		return err
	}
	if strings.EqualFold(filepath.Ext(group.File), ".json") {
		return cli.Usage("init writes YAML, so --file cannot end in .json")
	}
	if err := createFile(group.File, content); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists, and stays as it is", group.File)
	} else if err != nil {
		return err
	}
	schema := filepath.Join(filepath.Dir(group.File), schemaFile)
	if err := createFile(schema, contract.JSONSchema()); errors.Is(err, fs.ErrExist) {
		a.Note(`%s already exists, and stays as it is; "fitz contract schema" prints the current one`, schema)
	} else if err != nil {
		return err
	}
	return a.PrintEither(map[string]any{"file": group.File, "schema": schema},
		fmt.Sprintf("wrote %s; next: fitz contract gen --language LANGUAGE --out DIR", group.File))
}

// starter returns the first contract of an application, if its name works in every language.
func starter(name string) ([]byte, error) {
	_, found := contract.Parse("", []byte("format: "+contract.Format+"\ncontract: "+strconv.QuoteToASCII(name)))
	content := []byte(strings.ReplaceAll(starterContract, "NAME", name))
	if len(found) == 0 {
		var c *contract.Contract
		if c, found = contract.Parse("", content); c != nil {
			found = checkNames(c).Sorted()
		}
	}
	if len(found) > 0 {
		return nil, cli.Usage("choose another name: %s; %s", found[0].Problem, found[0].Mend)
	}
	return content, nil
}

// createFile writes a file that must not exist, with its folder. It leaves no partial file after an error.
func createFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

type schemaCmd struct{}

// Help is the long help text.
func (*schemaCmd) Help() string {
	return "Editors use it to complete and check a contract. After you upgrade fitz, write it to " + schemaFile + " again."
}

// Run prints the schema.
func (*schemaCmd) Run(a *cli.App) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, json.RawMessage(contract.JSONSchema()))
	}
	_, err := a.Stdout.Write(contract.JSONSchema())
	return err
}
