package config

import (
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cliref"
)

// programName is in help, completion scripts and manual pages.
const programName = "fitzd"

// commandsField is the field of a command line that holds the commands.
const commandsField = "Commands"

// commands are the commands of fitzd. Flags may be before and behind them.
type commands struct {
	Serve       struct{}          `cmd:"" default:"1" help:"Run the broker. This is the default command."`
	Dev         devCommand        `cmd:"" help:"Run a broker for development, with an unlocked console and the HTTP API."`
	Version     struct{}          `cmd:"" help:"Print version, commit and fingerprint of the specification."`
	Healthcheck struct{}          `cmd:"" help:"Check the health of the broker that runs with this configuration. Exits with 0 if it answers, and 1 if not."`
	Check       checkCommand      `cmd:"" help:"Verify every checksum and invariant of a data directory that is not in use."`
	Restore     restoreCommand    `cmd:"" help:"Create a data directory from a backup, and check it."`
	Salvage     salvageCommand    `cmd:"" help:"Copy what is intact in a corrupt data directory to a new one, and list what is lost. Exits with 4 if the copy is usable but has losses."`
	Cluster     clusterCommand    `cmd:"" help:"Prepare a cluster of three or five nodes."`
	Kubernetes  kubernetesCommand `cmd:"" help:"Support the Helm chart."`
	Key         keyCommand        `cmd:"" help:"Make or show a key that clients pin, or that identifies a client."`
	Completion  completionCommand `cmd:"" help:"Print the completion script of a shell."`
	Man         manCommand        `cmd:"" help:"Print a manual page."`
}

type checkCommand struct {
	Dir string `arg:"" type:"file" completes:"files" help:"The data directory."`
}

type restoreCommand struct {
	File string `arg:"" type:"file" completes:"files" help:"The backup, or - for standard input."`
	Dir  string `arg:"" type:"file" completes:"files" help:"The directory to restore into. It must not contain data."`

	IdentityFiles   []string `name:"age-identity-file" sep:"none" type:"file" placeholder:"PATH" help:"The private key of an encrypted backup, as age-keygen writes it. May be repeated."`
	RevocationsFrom string   `name:"revocations-from" type:"file" completes:"files" placeholder:"DIR" help:"The old data directory, whose revocations are added to those of the backup. It must not be in use, and is not changed."`
}

type salvageCommand struct {
	Dir       string `arg:"" type:"file" completes:"files" help:"The data directory, which must not be in use. It is not changed."`
	New       string `arg:"" type:"file" completes:"files" help:"The directory to copy to. It must not contain data."`
	KeepOlder bool   `name:"keep-older" help:"Copy the older value of a KV key, schedule or retention setting whose last change may be lost, instead of leaving it out."`
}

type clusterCommand struct {
	Init  initCommand  `cmd:"" help:"Create a cluster in a data directory that is empty, restored or a single broker's. Run it once, for one node."`
	Certs certsCommand `cmd:"" help:"Issue a certificate for each named node, for mutual TLS between nodes. A CA is created if the directory has none."`
}

type initCommand struct {
	Dir     string `arg:"" type:"file" completes:"files" help:"The data directory, which must not be in use."`
	Recover bool   `help:"Create a new cluster from a surviving node's directory after the majority is lost for good. Acknowledged writes may be missing."`
}

type certsCommand struct {
	Dir   string   `arg:"" type:"file" completes:"files" help:"The directory of the CA. Each node's files go into a subdirectory with its name."`
	Names []string `arg:"" name:"name" help:"The names of the nodes."`
}

type keyCommand struct {
	New  newKeyCommand  `cmd:"" help:"Create a private key and a self-signed certificate, and print the key's hash or the pinned address."`
	Show showKeyCommand `cmd:"" help:"Print the hash of a certificate's key, or the address that pins it."`
}

type newKeyCommand struct {
	Name string `arg:"" type:"file" completes:"files" help:"The path without an extension: NAME.key and NAME.pem are created."`
	Host string `arg:"" optional:"" help:"HOST or HOST:PORT at which clients reach the broker. Omit it for a client's key."`
}

type showKeyCommand struct {
	File string `arg:"" type:"file" completes:"files" help:"The certificate or chain in PEM."`
	Host string `arg:"" optional:"" help:"HOST or HOST:PORT at which clients reach the broker. Omit it for a client's key."`
}

type completionCommand struct {
	Shell string `arg:"" enum:"${shells}" help:"The shell."`
}

type manCommand struct {
	Section string `arg:"" optional:"" enum:"8,5" default:"8" help:"8 is fitzd itself, 5 its configuration file."`
}

// perform prints what a command prints that needs no configuration, and returns what is left to do.
func (c *commands) perform(parser *kong.Kong, chosen string, out io.Writer) (Action, error) {
	name, _, _ := strings.Cut(chosen, " <")
	switch name {
	case "cluster init":
		if c.Cluster.Init.Recover {
			return RecoverCluster, nil
		}
		return InitCluster, nil
	case "cluster certs":
		return IssueCerts, nil
	case "kubernetes prepare":
		return PrepareRelease, nil
	case "key new":
		return NewKey, nil
	case "key show":
		return ShowKey, nil
	case "version":
		return Version, nil
	case "healthcheck":
		return Health, nil
	case "check":
		return CheckData, nil
	case "restore":
		return Restore, nil
	case "salvage":
		return Salvage, nil
	case "completion":
		return Help, cliref.Completion(out, parser.Model, c.Completion.Shell)
	case "man":
		return Help, manual(parser.Model, c.Man.Section).Write(out)
	}
	return Serve, nil
}

// completing are the tags by which shells know what to offer for a setting.
func completing(s settings.Setting) string {
	switch s.Type {
	case "enum":
		return fmt.Sprintf("%s:%q", cliref.TagValues, strings.Join(s.Values, ","))
	case "path":
		return fmt.Sprintf("%s:%q", cliref.TagCompletes, cliref.CompletesFiles)
	}
	return ""
}

// manual is the manual page of a section.
func manual(program *kong.Application, section string) cliref.Page {
	page := cliref.Page{Name: programName, Section: 8, Title: "Fitz", Version: "Fitz " + wire.SpecVersion,
		Summary: "the Fitz broker", See: []string{"fitz(1)", "fitzd.yaml(5)"}}
	if section == "5" {
		page.Name, page.Section, page.Summary, page.See = programName+".yaml", 5, "configuration of the Fitz broker", []string{"fitzd(8)"}
		page.Parts = fileParts()
		return page
	}
	page.Parts = append(cliref.CommandParts(program), environmentPart(), cliref.Part{Heading: "SIGNALS", Items: []cliref.Item{
		{Term: "SIGTERM, SIGINT", Text: "The broker stops accepting sessions, sends GOAWAY to clients, and exits once they have left or after drain_grace_ms. " +
			"A second signal skips the rest of the grace period."},
		{Term: "SIGUSR1", Text: "The same, but tells clients that a replacement is coming. Not available on Windows."}}},
		cliref.Part{Heading: "EXIT STATUS", Items: []cliref.Item{
			{Term: "0", Text: "The broker shut down after a signal, or the command succeeded."},
			{Term: "1", Text: "The command failed. For healthcheck, the broker does not answer; for check and restore, the data is corrupt; for salvage, no usable copy was made."},
			{Term: "2", Text: "The command line or configuration is invalid, an address is taken or forbidden, or the data directory " +
				"is corrupt, in use or not writable, or the other nodes of the cluster reject this one. Each problem is reported on one line."},
			{Term: "3", Text: "A write to the data directory has failed, or a read for another reason than corruption. The next start recovers from what is on disk."},
			{Term: "4", Text: "Salvage has made a usable copy, which lacks the data that it lists as lost."}}})
	return page
}

func environmentPart() cliref.Part {
	part := cliref.Part{Heading: "ENVIRONMENT", Text: "A flag overrides the environment, which overrides the configuration file."}
	for _, l := range settings.Listeners {
		part.Items = append(part.Items, cliref.Item{Term: l.Env, Text: "As --" + l.Flag + "."})
	}
	for _, s := range settings.All {
		text := "As --" + s.Flag + "."
		if s.Flag == "" {
			text = s.Doc + " There is no flag for it, because others can see command lines."
		}
		for _, alias := range s.Aliases {
			text += " Also " + alias + "."
		}
		part.Items = append(part.Items, cliref.Item{Term: s.Env, Text: text})
	}
	return part
}

// fileParts are the sections about the configuration file.
func fileParts() []cliref.Part {
	keys := cliref.Part{Heading: "KEYS", Text: "Every unknown key and invalid value is reported with its file and line, " +
		"and the broker does not start."}
	for _, l := range settings.Listeners {
		keys.Items = append(keys.Items, cliref.Item{Term: l.Name, Of: " HOST:PORT",
			Text: fmt.Sprintf("%s Default: %s; %s for none. Flag --%s, environment %s.", l.Doc, l.Address, AddressOff, l.Flag, l.Env)})
	}
	for _, s := range settings.All {
		if s.Name != settings.SettingConfig.Name {
			keys.Items = append(keys.Items, settingItem(s))
		}
	}
	limits := cliref.Part{Heading: "LIMITS", Text: "Keys below " + settings.SettingLimits.Name + ", each a whole number, a size such as 64MiB or a duration such as 5s."}
	defaults := bounds.Default()
	for _, b := range bounds.All {
		if n, ok := defaults.Get(b.Name); ok && b.OperatorMayChange {
			limits.Items = append(limits.Items, cliref.Item{Term: b.Name,
				Text: fmt.Sprintf("Default: %d %s for each %s. When exceeded: %s.", n, b.Unit, b.Scope, b.Beyond)})
		}
	}
	synopsis := cliref.Part{Heading: "SYNOPSIS", Lines: []string{"fitzd --config FILE"}}
	description := cliref.Part{Heading: "DESCRIPTION", Text: "The configuration file of fitzd(8) is YAML. \"fitzd --check-config\" validates it without starting the " +
		"broker, \"fitzd --print-config\" prints the effective configuration in the same format, without secrets."}
	cluster := cliref.Part{Heading: "CLUSTER", Text: "The keys that begin with cluster_ may also be written as a section:\n\n" +
		"\tcluster:\n\t  nodes: {a: \"a.example:4193\", b: \"b.example:4193\", c: \"c.example:4193\"}\n\t  tls: {ca: ca.pem, cert: node.pem, key: node.key}"}
	return []cliref.Part{synopsis, description, keys, listenersPart(), cluster, limits}
}

// listenersExample is checked by a test.
const listenersExample = `listeners:
  - {transport: tcp, address: "localhost:4193"}
  - transport: websocket
    address: "localhost:4194"
    hello: delayed(150)
`

func listenersPart() cliref.Part {
	part := cliref.Part{Heading: "LISTENERS", Text: "The key " + keyListeners + " lists additional listeners:\n"}
	for line := range strings.Lines(listenersExample) {
		part.Text += "\n\t" + strings.TrimSuffix(line, "\n")
	}
	part.Items = []cliref.Item{
		{Term: "transport", Text: strings.Join(kinds, ", ") + "."},
		{Term: "address", Of: " HOST:PORT", Text: "Port 0 picks a free one. The address of a Unix socket is its path, and that of a pipe its name."},
		{Term: "mode", Text: "File mode of a Unix socket; the default is the key " + settings.SettingUnixMode.Name + "."},
		{Term: "allow", Text: "SIDs that may open a named pipe; the default is the key " + settings.SettingPipeAllow.Name + "."},
		{Term: "auth", Text: strings.Join(settings.SettingAuth.Values, " or ") + "; the default is the key " + settings.SettingAuth.Name + "."},
		{Term: "hello", Text: "The default is the key " + settings.SettingHello.Name + "."},
	}
	return part
}

func settingItem(s settings.Setting) cliref.Item {
	item := cliref.Item{Term: s.Name, Of: " " + s.Type, Text: s.Doc}
	if len(s.Values) > 0 {
		item.Text += " One of " + strings.Join(s.Values, ", ") + "."
	}
	if s.Default != "" {
		item.Text += " Default: " + s.Default + "."
	}
	if s.Flag != "" {
		item.Text += " Flag --" + s.Flag + ", environment " + s.Env + "."
	} else {
		item.Text += " Environment " + s.Env + "."
	}
	return item
}
