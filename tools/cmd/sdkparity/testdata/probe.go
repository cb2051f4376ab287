package probe

import (
	"fmt"
	"os"
	"strings"

	"github.com/alecthomas/kong"
)

// probing is set while the program's parser is built, whose hooks may build parsers for parts of it.
var probing bool

// probeParser replaces kong.New: it prints the command line as lines of the surface "programs", and exits.
func probeParser(grammar any, options ...kong.Option) (*kong.Kong, error) {
	if probing {
		return kong.New(grammar, options...)
	}
	probing = true
	parser := kong.Must(grammar, options...)
	probeCommand(parser.Model.Name, parser.Model.Name, parser.Model.Node)
	os.Exit(0)
	return nil, nil
}

// probeMust replaces kong.Must.
func probeMust(grammar any, options ...kong.Option) *kong.Kong {
	parser, _ := probeParser(grammar, options...)
	return parser
}

func probeCommand(program, command string, node *kong.Node) {
	required := []string{"requires"}
	for _, group := range node.AllFlags(false) {
		for _, flag := range group {
			probeFlag(program, command, flag)
			if flag.Required {
				required = append(required, "--"+flag.Name)
			}
		}
	}
	fmt.Printf("command\t%s\t%s\n", command, strings.Join(required, " "))
	if node.Leaf() {
		fmt.Printf("handler\t%s\t%s.%s\n", command, node.Target.Type().PkgPath(), node.Target.Type().Name())
		probeArguments(command, node.Positional)
	}
	for _, child := range node.Children {
		for _, name := range append(child.Aliases, child.Name) {
			probeCommand(program, command+" "+name, child)
		}
	}
}

func probeFlag(program, command string, flag *kong.Flag) {
	form := "value"
	if flag.IsBool() || flag.IsCounter() {
		form = "switch"
	}
	for _, name := range append(flag.Aliases, flag.Name) {
		fmt.Printf("flag\t%s --%s\t%s\n", command, name, form)
		probeChoices(command+" --"+name, flag.Value)
	}
	if flag.Short != 0 {
		fmt.Printf("flag\t%s -%c\t%s\n", command, flag.Short, form)
	}
	for _, name := range flag.Envs {
		fmt.Printf("variable\t%s %s\n", program, name)
	}
}

// probeArguments prints each number of arguments that a command accepts.
func probeArguments(command string, arguments []*kong.Positional) {
	for i, argument := range arguments {
		if !argument.Required {
			fmt.Printf("arguments\t%s %d\n", command, i)
		}
		if argument.IsCumulative() {
			fmt.Printf("arguments\t%s more\n", command)
		}
		probeChoices(fmt.Sprint(command, " argument ", i+1), argument)
	}
	fmt.Printf("arguments\t%s %d\n", command, len(arguments))
}

func probeChoices(name string, value *kong.Value) {
	for _, choice := range value.EnumSlice() {
		if choice != "" {
			fmt.Printf("choice\t%s %s\n", name, choice)
		}
	}
}
