package main

import (
	"github.com/fitzwire/fitz/generated/go/bounds"
)

type contractGrantsCmd struct {
	Service string `arg:"" help:"The name of one of the contract's services."`
}

// Help is the long help text.
func (*contractGrantsCmd) Help() string {
	return `The command prints one permission a line, for a JWT or a row of the principals file. A route's parameters become *.
With --json it prints one object, whose "permissions" is that claim of a JWT. It needs no broker.`
}

// Run prints the permissions of one service.
func (cmd *contractGrantsCmd) Run(a *app, group *contractCmds) error {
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
		a.note("warning: a broker rejects these %d permissions unless its permissions_max is raised from %d", len(grants),
			bounds.PermissionsMax)
	}
	if a.json {
		return a.printJSON(a.stdout, map[string]any{"service": service.Name, "permissions": grants})
	}
	for _, grant := range grants {
		if err := a.print(grant); err != nil {
			return err
		}
	}
	return nil
}
