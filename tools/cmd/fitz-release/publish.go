package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// publishCommand publishes a release. No destination has a default: each comes from its flag.
type publishCommand struct {
	Dist    string   `default:"dist" placeholder:"DIR" help:"Folder of the release (default dist)."`
	Targets []string `default:"*" placeholder:"OS/ARCH" help:"Platforms of the release (default all)."`
	DryRun  bool     `help:"Look up what is published already, run each tool's own dry run, and upload nothing."`

	Git         string `placeholder:"REMOTE" help:"Name or URL of the git remote for the tags, which publish the Go modules."`
	Image       string `placeholder:"HOST/NAME" help:"Repository of the container image, without a tag."`
	Chart       string `placeholder:"oci://HOST/PATH" help:"Registry of the Helm chart."`
	Npm         string `placeholder:"URL" help:"npm registry. Needs NPM_TOKEN."`
	Python      string `placeholder:"URL" and:"python" help:"Upload address of the Python registry. Needs TWINE_USERNAME and TWINE_PASSWORD."`
	PythonIndex string `placeholder:"URL" and:"python" help:"Simple index of the same registry, as pip reads it."`
	Nuget       string `placeholder:"URL" help:"Service index of the NuGet feed. Needs NUGET_API_KEY."`
	Crates      string `placeholder:"URL" help:"Sparse index of the Cargo registry. Needs CARGO_REGISTRY_TOKEN."`
}

// destination is a place that gets a part of the release.
type destination struct {
	flag, address string
	tool          string
	credentials   []string // environment variables that an upload needs
	// plan returns the uploads that the destination still lacks. It fails if other content has taken the version.
	plan func(address string) ([]upload, error)
}

// upload is one step that cannot be undone.
type upload struct {
	name     string
	rehearse func() error // the tool's own dry run; nil if it has none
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
}

// destinations lists them in the order of publishing: first the tag, to which the READMEs link, and the broker before
// the clients, as users upgrade.
func (c *publishCommand) destinations(p *publisher) []destination {
	return []destination{
		{"git", c.Git, "git", nil, p.planTags},
		{"image", c.Image, "docker", nil, p.planImage},
		{"chart", c.Chart, "helm", nil, p.planChart},
		{"npm", c.Npm, "npm", []string{"NPM_TOKEN"}, p.planNpm},
		{"python", c.Python, "twine", []string{"TWINE_USERNAME", "TWINE_PASSWORD"},
			func(address string) ([]upload, error) { return p.planPython(address, c.PythonIndex) }},
		{"nuget", c.Nuget, "dotnet", []string{"NUGET_API_KEY"}, p.planNuget},
		{"crates", c.Crates, "cargo", []string{"CARGO_REGISTRY_TOKEN"}, p.planCrate},
	}
}

// Run plans and rehearses every upload before it sends the first.
func (c *publishCommand) Run(s *session) error {
	p := &publisher{session: s}
	var named []destination
	var omitted []string
	for _, d := range c.destinations(p) {
		if d.address == "" {
			omitted = append(omitted, "--"+d.flag)
		} else {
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
	defer func() { _ = os.RemoveAll(p.work) }()

	var rehearsals, sends []step
	for _, d := range named {
		uploads, err := p.planFor(d, c.DryRun)
		if err != nil {
			return fmt.Errorf("--%s: %w", d.flag, err)
		}
		for _, u := range uploads {
			sends = append(sends, step{"publish " + u.name + " to " + d.address, u.send})
			if u.rehearse == nil {
				s.say("left out: the dry run of %s, because %s has none", u.name, d.tool)
			} else {
				rehearsals = append(rehearsals, step{"dry run of " + u.name, u.rehearse})
			}
		}
	}
	if omitted != nil {
		s.say("left out: %s", strings.Join(omitted, ", "))
	}
	if err := s.runSteps(rehearsals); err != nil {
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

// planFor checks that a destination's tool and credentials are there, and returns its uploads.
func (p *publisher) planFor(d destination, dryRun bool) ([]upload, error) {
	if err := requireTool(d.tool); err != nil {
		return nil, err
	}
	for _, name := range d.credentials {
		switch {
		case os.Getenv(name) != "":
		case dryRun:
			p.say("%s is not set, which --%s needs without --dry-run", name, d.flag)
		default:
			return nil, errors.New("set " + name)
		}
	}
	return d.plan(d.address)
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
