package contract

import (
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

type grantsCmd struct {
	Service string `arg:"" help:"The name of one of the contract's services."`
}

// Help is the long help text.
func (*grantsCmd) Help() string {
	return `The command prints one permission a line, for a JWT or a row of the principals file. A route's parameters become *.
With --json it prints one object, whose "permissions" is that claim of a JWT. It needs no broker.`
}

// Run prints the permissions of one service.
func (cmd *grantsCmd) Run(a *cli.App, group *Commands) error {
	c, err := group.load(a)
	if err != nil {
		return err
	}
	service, err := group.service(c, cmd.Service)
	if err != nil {
		return err
	}
	grants := service.Grants()
	if len(grants) > bounds.PermissionsMax {
		a.Note("warning: a broker rejects these %d permissions unless its permissions_max is raised from %d", len(grants),
			bounds.PermissionsMax)
	}
	if a.JSON {
		return a.PrintJSON(a.Stdout, map[string]any{"service": service.Name, "permissions": grants})
	}
	for _, grant := range grants {
		if err := a.Print(grant); err != nil {
			return err
		}
	}
	return nil
}
