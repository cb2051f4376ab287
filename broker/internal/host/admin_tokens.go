package host

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// namedTokenMin is the shortest named admin token in bytes.
const namedTokenMin = 16

var adminName = regexp.MustCompile(`^[A-Za-z0-9._@-]{1,64}$`)

// openNamedTokens reads admin_tokens_file, and again whenever it changes.
func (h *Host) openNamedTokens() error {
	c := h.Config
	if c.AdminTokensFile == "" {
		return nil
	}
	source, err := reload.Open(h.reloading(reload.KindAdminTokens), func(content [][]byte) (admin.NamedTokens, error) {
		return parseNamedTokens(c.AdminTokensFile, string(content[0]), h.Families())
	}, bounds.AdminTokensFileBytesMax, c.AdminTokensFile)
	if err != nil {
		return Placed(c.AdminTokensFrom, err)
	}
	h.keys.namedTokens = source.Get
	return nil
}

// parseNamedTokens reads lines of the form NAME ROLE FAMILY TOKEN. Its errors quote nothing,
// because a token may be in any column of a wrong line.
func parseNamedTokens(path, text string, families uint32) (admin.NamedTokens, error) {
	tokens, number := admin.NamedTokens{}, 0
	for line := range strings.Lines(text) {
		number++
		if fields := wordsBeforeComment(line); len(fields) > 0 {
			if err := addNamedToken(tokens, fields, families); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", path, number, err)
			}
		}
	}
	return tokens, nil
}

// wordsBeforeComment splits a line. As in a shell, # starts a comment only at the start of a word,
// so that it cannot cut a token short.
func wordsBeforeComment(line string) []string {
	words := strings.Fields(line)
	if at := slices.IndexFunc(words, func(word string) bool { return word[0] == '#' }); at >= 0 {
		return words[:at]
	}
	return words
}

func addNamedToken(tokens admin.NamedTokens, fields []string, families uint32) error {
	if len(fields) != 4 {
		return errors.New("a line must have four columns: NAME ROLE FAMILY TOKEN")
	}
	holder, family, token := admin.Holder{Name: fields[0], Role: fields[1]}, fields[2], fields[3]
	number, err := strconv.ParseUint(family, 10, 32)
	switch {
	case !adminName.MatchString(holder.Name) || holder.Name == admin.Root.Name:
		return fmt.Errorf("the name must have 1 to 64 letters, digits and . _ @ -, and must not be %s", admin.Root.Name)
	case !slices.Contains(settings.AdminRoles, holder.Role):
		return fmt.Errorf("the role must be one of %s", strings.Join(settings.AdminRoles, ", "))
	case family != "all" && (err != nil || number < 1 || number > uint64(families)):
		return fmt.Errorf("the tenant must be all, or a number from 1 to families %d", families)
	case len(token) < namedTokenMin:
		return fmt.Errorf("the token is shorter than %d bytes; make one with openssl rand -hex 32", namedTokenMin)
	}
	if err := config.CheckAdminToken(token); err != nil {
		return err
	}
	holder.Family = uint32(number)
	if !tokens.Add(token, holder) {
		return errors.New("an earlier line has the same token")
	}
	return nil
}
