package config

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/cliref"
	"github.com/fitzwire/fitz/internal/input"
)

// flags are the flags that were given, by name.
type flags struct {
	values   map[string][]string
	action   Action
	dev      bool // the command is dev
	commands      // with the arguments of the one that was given
}

// Flags that are no settings.
const (
	flagVersion = "version"
	flagCheck   = "check-config"
	flagPrint   = "print-config"
)

// Load reads the command line without the program name, the environment and the file that they name. Help goes to out. The error
// is of type Problems; then the configuration is nil.
func Load(args []string, env func(name string) string, out io.Writer) (*Config, Action, error) {
	given, err := parseFlags(args, out)
	if err != nil {
		return nil, Serve, Problems{{"", err.Error()}}
	}
	if given.action == Help || given.action == Version {
		return nil, given.action, nil
	}
	create := newBuilder
	if given.dev {
		create = newDevBuilder
	}
	b := create(given, env)
	b.build()
	if len(b.problems) > 0 {
		return nil, given.action, b.problems
	}
	return b.config, given.action, nil
}

// newBuilder reads the configuration file that the flags or the environment name.
func newBuilder(given *flags, env func(name string) string) *builder {
	b := &builder{flags: given, env: env, config: &Config{Limits: bounds.Default(), values: map[string]string{}, secrets: map[string]string{}}}
	b.file = &file{}
	path, _ := b.lookup(settings.SettingConfig)
	path.text = b.path(settings.SettingConfig.Name, path)
	b.config.file = path.text
	b.file = readFile(path.text, &b.problems)
	return b
}

// newParser returns the parser that fills line, a pointer to a commandLine.
func newParser(line reflect.Value, options ...kong.Option) (*kong.Kong, error) {
	return kong.New(line.Interface(), append(options,
		kong.Name(programName),
		kong.Description("The Fitz broker. Flags override environment variables, which override the configuration file."),
		kong.Vars{"shells": cliref.Shells},
		input.Flags(),
	)...)
}

// parseFlags makes a command line of the settings table and parses args with it.
func parseFlags(args []string, out io.Writer) (*flags, error) {
	line := reflect.New(commandLine())
	helped := false
	parser, err := newParser(line, kong.Writers(out, out), kong.Exit(func(int) { helped = true }))
	if err != nil {
		return nil, err
	}
	parsed, err := parser.Parse(args)
	if helped {
		return &flags{action: Help}, nil
	}
	if err != nil {
		return nil, err
	}
	given := line.Elem().FieldByName(commandsField).Addr().Interface().(*commands)
	action, err := given.perform(parser, parsed.Command(), out)
	if err != nil {
		return nil, err
	}
	return collect(line.Elem(), &flags{action: action, dev: parsed.Command() == DevCommand, commands: *given})
}

// commandLine returns a struct type with one field for each flag, as kong wants it.
func commandLine() reflect.Type {
	text, list, boolean := reflect.TypeFor[*string](), reflect.TypeFor[[]string](), reflect.TypeFor[*bool]()
	var fields []reflect.StructField
	add := func(typ reflect.Type, flag, help, placeholder string, more ...string) {
		tag := fmt.Sprintf("name:%q help:%q ", flag, help)
		if placeholder != "" {
			tag += fmt.Sprintf("placeholder:%q ", placeholder)
		}
		fields = append(fields, reflect.StructField{Name: fmt.Sprintf("Flag%d", len(fields)), Type: typ,
			Tag: reflect.StructTag(tag + strings.Join(more, " "))})
	}
	for _, l := range settings.Listeners {
		add(text, l.Flag, fmt.Sprintf("%s Default: %s; %s for none. [$%s]", l.Doc, l.Address, AddressOff, l.Env), "HOST:PORT")
	}
	for _, s := range settings.All {
		if s.Flag == "" {
			continue // a secret
		}
		help := s.Doc
		if s.Default != "" {
			help += " Default: " + s.Default + "."
		}
		help += " [$" + s.Env + "]"
		switch s.Type {
		case typeList:
			add(list, s.Flag, help, strings.ToUpper(s.Type), `sep:"none"`)
		case typeTextMap:
			add(list, s.Flag, help, "NAME=TEXT,...", `sep:"none"`)
		case typeNumberMap:
			add(list, s.Flag, help, "NAME=NUMBER,...", `sep:"none"`)
		case "limits":
			add(list, s.Flag, help, "NAME=VALUE,...", `sep:"none"`)
		case "bool":
			add(boolean, s.Flag, help, "")
		default:
			add(text, s.Flag, help, strings.ToUpper(s.Type), completing(s))
		}
	}
	add(list, flagContract, contractHelp, "FILE", `sep:"none"`, completing(settings.Setting{Type: typePath}))
	add(boolean, flagCheck, "Check the configuration and exit.", "")
	add(boolean, flagPrint, "Print the effective configuration, without secrets, and exit.", "")
	add(boolean, flagVersion, "Print version, commit and fingerprint of the specification, and exit.", "")
	fields = append(fields, reflect.StructField{Name: commandsField, Type: reflect.TypeFor[commands](), Tag: `embed:""`})
	return reflect.StructOf(fields)
}

// collect reads the parsed command line back. f has what its command asks for, which is stronger than flags that ask for something.
func collect(line reflect.Value, f *flags) (*flags, error) {
	f.values = map[string][]string{}
	asked := map[string]bool{}
	for i := range line.NumField() {
		name := line.Type().Field(i).Tag.Get("name")
		switch v := line.Field(i).Interface().(type) {
		case *string:
			if v != nil {
				f.values[name] = []string{*v}
			}
		case []string:
			if len(v) > 0 {
				f.values[name] = v
			}
		case *bool:
			if v != nil {
				asked[name] = *v
				f.values[name] = []string{strconv.FormatBool(*v)}
			}
		}
	}
	switch {
	case f.action != Serve:
	case asked[flagVersion]:
		f.action = Version
	case asked[flagPrint]:
		f.action = Print
	case asked[flagCheck]:
		f.action = Check
	}
	for _, s := range settings.All {
		if v := f.values[s.Flag]; slices.Contains(v, "") {
			return nil, fmt.Errorf("--%s needs a value", s.Flag)
		}
	}
	return f, nil
}
