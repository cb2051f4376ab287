package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path"
	"strings"
)

// npmjs is the host of npm's public registry. Tests replace it with a server of their own.
var npmjs = "registry.npmjs.org"

// logInToNpm checks the first of these that exists: NPM_TOKEN, a CI job's identity, or a login on the terminal.
func (p *publisher) logInToNpm(npm tool, registry *url.URL) error {
	switch {
	case os.Getenv("NPM_TOKEN") != "":
		if registry.Host == npmjs && p.terminal() == nil {
			return fmt.Errorf("%s wants a second factor with a token, and npm asks for it only on a terminal: "+
				"use one, or unset NPM_TOKEN and use trusted publishing", npmjs)
		}
		switch err := npm.run(p.ctx, "whoami"); {
		case err == nil:
		case registry.Host != npmjs && strings.Contains(err.Error(), "code E404"):
			p.leaveOut("the check of NPM_TOKEN, because npm whoami gets 404: the registry lacks it, or the address is wrong")
		default:
			return fmt.Errorf("the registry does not confirm NPM_TOKEN: %w", err)
		}
		return nil
	case os.Getenv("ACTIONS_ID_TOKEN_REQUEST_URL") != "", os.Getenv("NPM_ID_TOKEN") != "":
		return nil // npm exchanges the identity for a token in each package's dry run
	case p.terminal() == nil:
		return errors.New("there is no way to log in: use a terminal, use trusted publishing, or set NPM_TOKEN")
	}
	// npm saves the session's token in the temporary folder.
	if err := npm.onTerminal(p.terminal()).run(p.ctx, "login"); err != nil {
		return err
	}
	p.cleanups = append(p.cleanups, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(p.ctx), lookupTimeout)
		defer cancel()
		if err := npm.run(ctx, "logout"); err != nil {
			p.say("npm's session stays valid until it expires: %v", err)
		}
	})
	if registry.Host != npmjs {
		return nil
	}
	return p.checkNpmScope(npm)
}

// checkNpmScope fails unless the packages' scope is the user's name, or an organization that the user belongs to.
func (p *publisher) checkNpmScope(npm tool) error {
	scope := strings.TrimPrefix(path.Dir(npmBroker), "@")
	user, err := npm.output(p.ctx, "whoami", "--loglevel", "error")
	if err != nil || user == scope {
		return err
	}
	membership, err := npm.output(p.ctx, "org", "ls", scope, user, "--parseable", "--loglevel", "error")
	if err != nil || !strings.Contains(membership, "\n"+user+"\t") {
		return errors.Join(fmt.Errorf("%s may not publish under @%s: create that organization, or join it", user, scope), err)
	}
	return nil
}
