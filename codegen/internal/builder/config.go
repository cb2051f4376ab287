package builder

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/internal/upstream"
	"github.com/fitzwire/fitz/internal/input"
)

// ConfigFile marks the root of a user's repository.
const ConfigFile = "fitz.build.yaml"

const (
	configBytesMax = 64 << 10
	defaultSource  = "https://github.com/fitzwire/fitz"
)

// Config is the content of ConfigFile.
type Config struct {
	Fitz    string   `yaml:"fitz,omitempty"`
	Source  string   `yaml:"source,omitempty"`
	Domains []string `yaml:"domains"`
	// Packages has the names of the renamed SDK packages, by language.
	Packages map[string]string `yaml:"packages,omitempty"`

	document yaml.Node // with its comments
}

var (
	configKeys  = []string{"fitz", "source", "domains", "packages"}
	versionForm = regexp.MustCompile(`^\d+\.\d+\.\d+(-[\w.]+)?$`)
	domainFile  = regexp.MustCompile(`^spec/domains/[\w-]+\.yaml$`)
)

// NewConfig returns a configuration without domains. It pins the version only if the source does not, so that an
// upgrade changes one line.
func NewConfig(source string) (*Config, error) {
	c := &Config{Source: source}
	if c.source().NeedsVersion() {
		c.Fitz = Version
	}
	text, err := yaml.Marshal(c)
	if err != nil {
		return nil, err
	}
	return parseConfig(ConfigFile, text)
}

// ReadConfig reads the ConfigFile of the working directory.
func ReadConfig() (*Config, error) {
	text, err := input.ReadFile(ConfigFile, configBytesMax)
	if err != nil {
		return nil, err
	}
	return parseConfig(ConfigFile, text)
}

func (c *Config) source() upstream.Source {
	return upstream.Source{Location: cmp.Or(c.Source, defaultSource), Version: c.Fitz, Fallback: ownCommit()}
}

func parseConfig(name string, content []byte) (*Config, error) {
	text, err := input.Text(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if line, cause := input.YAMLSyntax(text); line > 0 {
		return nil, fmt.Errorf("%s:%d: %s", name, line, cause)
	}
	c, decoder := &Config{}, yaml.NewDecoder(bytes.NewReader(text))
	if decoder.Decode(&c.document) != nil || c.document.Content[0].Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s:1: expected the keys %s, as in \"fitz: %s\"", name, strings.Join(configKeys, ", "), Version)
	}
	for next := new(yaml.Node); decoder.Decode(next) != io.EOF; {
		if next.Content[0].Tag != "!!null" {
			return nil, fmt.Errorf("%s:%d: a second document starts here; keep one", name, next.Line)
		}
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(c.document.Content[0].Content, 2) {
		key := pair[0].Value
		if seen[key] {
			return nil, fmt.Errorf("%s:%d: the key %s is repeated; keep one", name, pair[0].Line, key)
		}
		seen[key] = true
		if err := c.set(key, pair[1]); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, pair[0].Line, err)
		}
	}
	switch {
	case c.Fitz == "" && c.source().NeedsVersion():
		return nil, fmt.Errorf("%s: no version is pinned; add \"fitz: %s\"", name, Version)
	case !seen["domains"]:
		return nil, fmt.Errorf("%s: the key domains is missing; add \"domains: [spec/domains/NAME.yaml]\"", name)
	}
	return c, nil
}

func (c *Config) set(key string, value *yaml.Node) error {
	switch key {
	case "fitz":
		c.Fitz = strings.TrimPrefix(scalar(value), "v")
		if !versionForm.MatchString(c.Fitz) {
			return fmt.Errorf("fitz: %q is not a version such as %s", value.Value, Version)
		}
	case "source":
		c.Source = scalar(value)
		if c.Source == "" {
			return errors.New("source must be a git URL, or the path of an archive or a checkout")
		}
	case "domains":
		if value.Kind != yaml.SequenceNode && value.Tag != "!!null" {
			return errors.New("domains must be a list, as in [spec/domains/NAME.yaml]")
		}
		for _, item := range value.Content {
			file := path.Clean(strings.ReplaceAll(scalar(item), `\`, "/"))
			if !domainFile.MatchString(file) {
				return fmt.Errorf("domains: %q does not have the form spec/domains/NAME.yaml", item.Value)
			}
			if slices.Contains(c.Domains, file) {
				return fmt.Errorf("domains: %s is listed twice", file)
			}
			c.Domains = append(c.Domains, file)
		}
	case "packages":
		return c.setPackages(value)
	default:
		return fmt.Errorf("unknown key %q%s", key,
			cmp.Or(input.Suggestion(key, configKeys), "; the keys are "+strings.Join(configKeys, ", ")))
	}
	return nil
}

// scalar returns a node's string, or "" if it has none.
func scalar(n *yaml.Node) string {
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
		return ""
	}
	return input.Clean(n.Value)
}

// addDomain lists one more domain, and returns the file's new content.
func (c *Config) addDomain(file string) ([]byte, error) {
	c.Domains = append(c.Domains, file)
	for pair := range slices.Chunk(c.document.Content[0].Content, 2) {
		if list := pair[1]; pair[0].Value == "domains" {
			if len(list.Content) == 0 {
				list.Kind, list.Tag, list.Style = yaml.SequenceNode, "", 0
			}
			list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: file})
		}
	}
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(&c.document), encoder.Close())
	return text.Bytes(), err
}
