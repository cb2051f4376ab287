package sdk

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	shortForm = regexp.MustCompile(`^(\[[^\]]+\]|[^\s:/?#@\[\]]*)(?::([0-9]*))?(/.*)?$`)
	portless  = regexp.MustCompile(`(?i)^(localhost|[0-9]+(\.[0-9]+){3}|\[.+\])$`) // hosts that need no port
	socketURL = regexp.MustCompile(`(?i)^unix:/([^/])`)
	quotes    = [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}}

	errNoAddress = errors.New("address: expected a URL or HOST:PORT, such as " + Scheme + "://broker or broker:" + TCPPort)
)

// CleanAddress removes the white space, the invisible characters and one pair of quotes around an address. Environment
// files and cmd.exe leave them.
func CleanAddress(text string) string {
	invisible := func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == '\x1a' }
	text = strings.TrimFunc(text, invisible)
	for _, pair := range quotes {
		inner, opened := strings.CutPrefix(text, pair[0])
		inner, closed := strings.CutSuffix(inner, pair[1])
		if opened && closed && !strings.Contains(inner, pair[1]) {
			return strings.TrimFunc(inner, invisible)
		}
	}
	return text
}

// CompleteAddress turns a short address such as localhost:4191, or a list of them, into URLs, with TLS if tls is set.
// A text that has a scheme is only cleaned (W-25).
func CompleteAddress(text string, tls bool) (string, error) {
	text = socketURL.ReplaceAllString(CleanAddress(text), "unix:///$1")
	if first, _, found := strings.Cut(text, "://"); found {
		if strings.Contains(first, ",") {
			return "", errors.New("address: each address of a list needs its scheme")
		}
		return text, nil
	}
	var urls []string
	inPath := false
	for piece := range strings.SplitSeq(text, ",") {
		url, ok := completeShort(CleanAddress(piece), tls)
		switch {
		case ok:
			urls, inPath = append(urls, url), strings.Contains(piece, "/")
		case inPath:
			urls = append(urls, piece)
		default:
			return "", errNoAddress
		}
	}
	return strings.Join(urls, ","), nil
}

// completeShort returns the URL of HOST[:PORT][/PATH]. It rejects a bare word, which could be a misplaced secret and
// must not reach a DNS server.
func completeShort(text string, tls bool) (string, bool) {
	parts := shortForm.FindStringSubmatch(text)
	if parts == nil || parts[2] == "" && !portless.MatchString(parts[1]) {
		return "", false
	}
	host, port, path := parts[1], parts[2], parts[3]
	if host == "" {
		text = "localhost" + text
	}
	scheme := Scheme
	if len(path) > 1 || port == WebSocketPort {
		scheme = "ws"
	}
	if tls {
		scheme += "s"
	}
	return scheme + "://" + text, true
}

// TLSInEnvironment reports whether the environment configures TLS for the command line. A short address then means TLS
// in the SDK too, so that the same environment never sends a token in clear text.
func TLSInEnvironment() bool {
	return slices.ContainsFunc(strings.Fields(envTLS), func(name string) bool { return os.Getenv(name) != "" })
}
