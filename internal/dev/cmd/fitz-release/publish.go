package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// publishCommand publishes a release. No destination has a default: each comes from its flag.
type publishCommand struct {
	Dist    string   `default:"dist" placeholder:"DIR" help:"Folder of the release (default dist)."`
	Targets []string `default:"*" placeholder:"OS/ARCH" help:"Platforms of the release (default all)."`
	DryRun  bool     `help:"Check the tools, the credentials and each registry's rules, and upload nothing."`

	Git         string `placeholder:"REMOTE" help:"Name or URL of the git remote for the tags, which publish the Go modules."`
	Image       string `placeholder:"HOST/NAME" help:"Repository of the container image, without a tag."`
	Chart       string `placeholder:"oci://HOST/PATH" help:"Registry of the Helm chart."`
	Npm         string `placeholder:"URL" help:"npm registry. Needs a terminal to log in, trusted publishing, or NPM_TOKEN."`
	Python      string `placeholder:"URL" and:"python" help:"Upload address of the Python registry. Needs TWINE_USERNAME and TWINE_PASSWORD."`
	PythonIndex string `placeholder:"URL" and:"python" help:"Simple index of the same registry, as pip reads it."`
	Nuget       string `placeholder:"URL" help:"Service index of the NuGet feed. Needs NUGET_API_KEY."`
	Crates      string `placeholder:"URL" help:"Sparse index of the Cargo registry. Needs CARGO_REGISTRY_TOKEN."`
}

// destination is a place that gets a part of the release.
type destination struct {
	flag, address string
	tool          requirement
	// plan returns the uploads that the destination still lacks. It fails if other content has taken the version,
	// or if there are uploads and the destination rejects the credentials.
	plan func(address string) ([]upload, error)
}

// addressWithLogin matches an address that contains a password or a token. The user name of an SSH address is neither.
var addressWithLogin = regexp.MustCompile(`^((?i:https?|oci)://[^/@]*|[^/@]*:[^/@]*)@`)

// upload is one step that cannot be undone.
type upload struct {
	name     string
	rehearse func() error // applies the registry's rules, and runs the tool's own dry run
	send     func() error
}

// publisher holds a release whose checksums and commit have been checked.
type publisher struct {
	*session
	dist     string // absolute
	contents map[string][]byte
	targets  []target
	source   source
	work     string // temporary folder, in which the tools run
	cleanups []func()
}

// destinations lists them in the order of publishing: first the tag, to which the READMEs link, and the broker before
// the clients, as users upgrade.
func (c *publishCommand) destinations(p *publisher) []destination {
	return []destination{
		{"git", c.Git, requirement{"git --version", "2.4.0", "pushes several tags atomically"}, p.planTags},
		{"image", c.Image, requirement{"docker buildx version", "0.10.0", "builds with the buildx plugin"}, p.planImage},
		{"chart", c.Chart, requirement{"helm version --short", "3.13.0", "has --plain-http"}, p.planChart},
		{"npm", c.Npm, requirement{"npm --version", "11.5.1", "supports trusted publishing"}, p.planNpm},
		{"python", c.Python, requirement{"twine --version", "7.0.0", "reads metadata of version 2.5"},
			func(address string) ([]upload, error) { return p.planPython(address, c.PythonIndex) }},
		{"nuget", c.Nuget, requirement{"dotnet --version", "10.0.300", "reads NUGET_API_KEY"}, p.planNuget},
		{"crates", c.Crates, requirement{"cargo --version", "1.100.0", "supports the crate"}, p.planCrate},
	}
}

// Run plans and rehearses every upload before it sends the first.
func (c *publishCommand) Run(s *session) error {
	p := &publisher{session: s}
	var named []destination
	var omitted []string
	for _, d := range c.destinations(p) {
		switch {
		case d.address == "":
			omitted = append(omitted, "--"+d.flag)
		case addressWithLogin.MatchString(d.address):
			return fmt.Errorf("--%s: give the address without credentials, because it is printed; for git, name a remote", d.flag)
		default:
			named = append(named, d)
		}
	}
	if named == nil {
		return fmt.Errorf("there is no default registry: name at least one of %s", strings.Join(omitted, ", "))
	}
	err := p.open(c.Dist, c.Targets)
	if err != nil {
		return err
	}
	if p.work, err = os.MkdirTemp("", "fitz-publish-"); err != nil {
		return err
	}
	defer p.close()

	if omitted != nil {
		p.leaveOut("%s", strings.Join(omitted, ", "))
	}
	sends, err := p.rehearse(named)
	if err != nil {
		return fmt.Errorf("%w\nnothing was uploaded", err)
	}
	if c.DryRun {
		for _, send := range sends {
			s.say("would %s", send.name)
		}
		return nil
	}
	if err := s.runSteps(sends); err != nil {
		return fmt.Errorf("%w\nrepeat the command with the same %s: it skips what is published", err, c.Dist)
	}
	return nil
}

// open reads the release, and checks that the working tree is the commit that it was made of.
func (p *publisher) open(dist string, platforms []string) (err error) {
	if p.targets, err = choose(platforms); err != nil {
		return err
	}
	if p.dist, err = filepath.Abs(dist); err != nil {
		return err
	}
	if p.contents, err = checked(dist); err != nil {
		return fmt.Errorf("%w; ./task release makes a release", err)
	}
	if err := requireBrokerFiles(p.contents, p.targets); err != nil {
		return err
	}
	launcher, err := identifyNpm(p.file(npmLauncherFile))
	if err != nil {
		return err
	}
	if p.source, err = look(p.ctx, p.root); err != nil {
		return err
	}
	if p.source.dirty() || launcher.GitHead != p.source.commit {
		return fmt.Errorf("%s was made of %s, and the working tree is %s: both must be the same commit, without changes",
			dist, launcher.GitHead, p.source.commit)
	}
	return nil
}

// close ends the logins, and removes the temporary folder.
func (p *publisher) close() {
	for _, cleanup := range p.cleanups {
		cleanup()
	}
	_ = os.RemoveAll(p.work)
}

// rehearse returns the uploads that are still missing. It continues after a failed check, so that its error lists every
// destination's and every file's.
func (p *publisher) rehearse(named []destination) ([]step, error) {
	var sends []step
	var failures []error
	for _, d := range named {
		uploads, err := p.planFor(d)
		if err != nil {
			failures = append(failures, fmt.Errorf("--%s: %w", d.flag, err))
		}
		for _, u := range uploads {
			if err := p.ctx.Err(); err != nil {
				return nil, err
			}
			if err := p.withProgress("dry run of "+u.name, u.rehearse); err != nil {
				failures = append(failures, fmt.Errorf("--%s: %s: %w", d.flag, u.name, err))
			}
			sends = append(sends, step{"publish " + u.name + " to " + d.address, u.send})
		}
	}
	return sends, errors.Join(failures...)
}

// planFor checks a destination's tool, and returns its uploads.
func (p *publisher) planFor(d destination) ([]upload, error) {
	if err := d.tool.check(p.ctx, p.work); err != nil {
		return nil, err
	}
	return d.plan(d.address)
}

// leaveOut reports something that this run does not do or cannot check.
func (p *publisher) leaveOut(format string, args ...any) { p.say("left out: "+format, args...) }

// requireVariables fails unless the environment has these credentials.
func requireVariables(names ...string) error {
	missing := slices.DeleteFunc(names, func(name string) bool { return os.Getenv(name) != "" })
	if len(missing) > 0 {
		return errors.New("set " + strings.Join(missing, " and "))
	}
	return nil
}

func (p *publisher) file(name string) file { return file{name, modeFile, p.contents[name]} }

// sdkFiles returns the names of an SDK's packages in the release.
func (p *publisher) sdkFiles(language string) ([]string, error) {
	l, err := languages.Named(language)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, kind := range l.Packing.Packages {
		found, err := kind.Find(sdkNames(p.contents), version)
		if err != nil {
			return nil, fmt.Errorf("%w: make the release without --no-sdks", err)
		}
		names = append(names, found...)
	}
	return names, nil
}

// isPublished compares the digest that a destination has for a name, if any, with the release's.
func (p *publisher) isPublished(name, theirs, ours string) (bool, error) {
	switch theirs {
	case "":
		return false, nil
	case ours:
		p.say("%s: already published", name)
		return true, nil
	}
	return false, fmt.Errorf("%s is published with other content (%s, here %s): publish the original files, or release a new version",
		name, theirs, ours)
}
