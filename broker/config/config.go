// Package config reads the configuration of fitzd: flags beat environment variables, which beat the configuration file, which
// beats the defaults of the specification. All mistakes are found in one run, each with the place it is at.
package config

import (
	"cmp"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// Transports of listeners.
const (
	TransportTCP       = "tcp"
	TransportWebSocket = "websocket"
	TransportQUIC      = "quic"
	TransportAdmin     = "admin"
)

// kinds are the values of the key transport in the file.
var kinds = []string{TransportTCP, KindUnix, KindPipe, TransportQUIC, TransportWebSocket, TransportAdmin}

// AddressOff is the address that switches a default listener off.
const AddressOff = "off"

// Listener is one address to listen at.
type Listener struct {
	Name      string // as in the addresses file: tcp, http, admin, or that of the listener list
	Transport string
	Host      string // localhost, an IP address, or empty for all interfaces
	Port      uint16 // 0 picks a free one
	// Path is the absolute path of a Unix socket, in place of Host and Port, and Mode its file mode.
	Path string
	Mode fs.FileMode
	// Pipe is the name of a named pipe, in place of Host and Port.
	Pipe  string
	allow string // see Allowed; no slice, so that listeners stay comparable
	// Auth is anonymous, token or peer; empty for an admin listener. AuthFrom is where it was given.
	Auth, AuthFrom string
	Hello          session.Hello
	TLS            *TLS // nil: none
	HTTPAPI        bool // only on a WebSocket listener
	// From is where the address was given: a flag, an environment name, file:line, or "default".
	From string
	// Change defines how to choose another address: a flag or a place in the file.
	Change string
}

// Address returns host and port in the form that is listened at, or the path or name of a socket or pipe.
func (l Listener) Address() string {
	if l.isLocal() {
		return l.Path + l.Pipe
	}
	return net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
}

// isLocal reports whether the listener is a Unix socket or a named pipe.
func (l Listener) isLocal() bool { return l.Path != "" || l.Pipe != "" }

// Loopback reports whether only this machine can reach the listener.
func (l Listener) Loopback() bool {
	if l.Host == localhost || l.isLocal() {
		return true
	}
	ip, err := netip.ParseAddr(l.Host)
	return err == nil && ip.Unmap().IsLoopback()
}

const localhost = "localhost"

// Config is a complete and valid configuration.
type Config struct {
	Listeners         []Listener
	Limits            bounds.Limits
	Origins           []string // as browsers send them (W-24)
	HTTPAPIHosts      []string // in lower case, without a port
	InsecureAnonymous bool
	ExitWithStdin     bool
	// Auth is how tokens are checked. AuthFrom is where their keys were given; empty when there are none.
	Auth     auth.Config
	AuthFrom string
	// PrincipalsFile is the table of listeners with auth peer, and PrincipalsFrom where it was given.
	PrincipalsFile, PrincipalsFrom string
	// AdminToken, or the content of AdminTokenFile, is the unnamed admin token, with the role
	// admin. Both may be empty.
	AdminToken, AdminTokenFile string
	AdminTokenFrom             string
	// AdminTokensFile has the named admin tokens, and AdminTokensFrom is where it was given.
	AdminTokensFile, AdminTokensFrom string
	Audit                            bool
	AdminOpenReads                   bool               // on loopback, only the guarded paths ask for the admin token
	FamilyNames                      map[uint32]string  // for display only
	QueueMetrics                     []pattern.Selector // the queues that have metrics of their own
	QueueResumeSet                   bool               // the operator has set queue_resume_ms, so it limits every client
	Derived                          []string           // the limits that FitTo has changed
	AddressesFile                    string             // empty: none
	LogLevel                         slog.Level
	LogJSON                          bool
	// Storage is local or memory. DataDirFrom is where the directory was named; empty for the default.
	Storage, DataDir, DataDirFrom string
	StorageQuotas                 store.Quotas
	StreamRetention               stream.Rules
	StreamErrorForm               string
	Backup                        string   // the file of Restore
	BackupIdentities              []string // the files of its private keys, if it is encrypted
	RevocationsFrom               string   // the old data directory of Restore, or empty
	SalvageFrom                   string   // the directory that Salvage reads
	KeepOlder                     bool     // of Salvage
	// Vault is nil unless a setting refers to the secret store.
	Vault *vault.Config
	// Cluster is nil for a single broker.
	Cluster *Cluster
	// CertDir and CertNodes are the arguments of IssueCerts.
	CertDir   string
	CertNodes []string
	// KeyPath and KeyHost are the arguments of NewKey and ShowKey.
	KeyPath, KeyHost string
	// Release has the arguments of PrepareRelease.
	Release Release
	// Dev is nil unless the command is dev.
	Dev *Dev
	// Contracts are the files of --contract.
	Contracts []string
	// Warnings name settings that have no effect or were adjusted, one line each.
	Warnings []string

	file      string
	values    map[string]string // settings as text, by name, for Print
	secrets   map[string]string // places of secrets that were given, by setting
	setLimits map[string]string // where the operator has set each limit
}

// Action is what a command line asks for.
type Action uint8

// Actions of fitzd.
const (
	Serve     Action = iota
	Help             // what was asked for was printed: the help text, a manual page, a completion script
	Version          // print the version
	Check            // the configuration is right; do not listen
	Print            // print the configuration; do not listen
	Health           // ask the broker that runs with this configuration for its health
	CheckData        // check DataDir, which the command line names
	Restore          // make DataDir of Backup
	Salvage          // make DataDir of SalvageFrom

	InitCluster    // make DataDir the first directory of a new cluster
	RecoverCluster // the same with the directory of a node whose cluster has lost its majority
	IssueCerts     // write certificates for CertNodes into CertDir

	NewKey  // write a key and its certificate to KeyPath
	ShowKey // print the hash of the key in the certificate at KeyPath

	PrepareRelease // check Release against what runs in Kubernetes, and create its missing Secrets
)

// serves reports whether the action runs a broker, or shows or checks the configuration for one.
func (a Action) serves() bool { return a == Serve || a == Check || a == Print || a == PrepareRelease }

// Problem is one mistake: where it is and what is wrong.
type Problem struct{ Where, What string }

func (p Problem) String() string {
	if p.Where == "" {
		return p.What
	}
	return p.Where + ": " + p.What
}

// Problems are all mistakes of a configuration. They are an error.
type Problems []Problem

// Limits of what Error shows, so that the wrong file given as a configuration does not flood the log.
const (
	problemsShown = 100
	problemRunes  = 1000
)

// Error returns the first problems, one a line, and the number of the others.
func (p Problems) Error() string {
	var lines []string
	for _, problem := range p[:min(len(p), problemsShown)] {
		lines = append(lines, fmt.Sprintf("%.*s", problemRunes, problem))
	}
	if len(p) > problemsShown {
		lines = append(lines, fmt.Sprintf("and %d more", len(p)-problemsShown))
	}
	return strings.Join(lines, "\n")
}

// builder turns settings of all sources into a configuration.
type builder struct {
	flags    *flags
	env      func(string) string
	file     *file
	config   *Config
	problems Problems
	embedded bool // the program connects in memory, so no listener is needed
	httpAPI  bool // the default of WebSocket listeners
}

func (b *builder) problem(where, format string, args ...any) {
	b.problems = append(b.problems, Problem{where, fmt.Sprintf(format, args...)})
}

// given is a setting as it was found, with the place.
type given struct {
	text  string
	list  []string // for lists and maps
	pairs []pair   // for maps
	from  string
}

// pair is one entry of a map.
type pair struct{ name, value, from string }

// fromDefault is the place of a default.
const fromDefault = "default"

// lookup returns the value of a setting from the strongest source that has one.
func (b *builder) lookup(s settings.Setting) (given, bool) {
	v, ok := b.find(s.Type, s.Flag, s.Env, s.Aliases, s.Name)
	v.text = spelled(s.Values, v.text)
	if ok && v.pairs == nil && (s.Type == typeTextMap || s.Type == typeNumberMap) {
		v.pairs = pairsIn(v.list, v.from, s.Type == typeNumberMap)
	}
	return v, ok
}

func (b *builder) find(typ, flag, env string, aliases []string, key string) (given, bool) {
	if v, ok := b.flags.values[flag]; ok {
		var texts, list []string
		for _, text := range v {
			text = cleaned(typ, text)
			texts = append(texts, text)
			list = append(list, b.items(typ, text, "--"+flag)...)
		}
		return given{text: strings.Join(texts, ","), list: list, from: "--" + flag}, true
	}
	for _, name := range append([]string{env}, aliases...) {
		if v := b.env(name); v != "" {
			v = cleaned(typ, v)
			return given{text: v, list: b.items(typ, v, name), from: name}, true
		}
	}
	v, ok := b.file.values[key]
	return v, ok
}

// pairsIn splits NAME=VALUE at the first equals sign, or the last one where values are numbers. An item without one is a pair without a
// name.
func pairsIn(items []string, from string, numbers bool) []pair {
	pairs := make([]pair, 0, len(items))
	for _, item := range items {
		at := strings.IndexByte(item, '=')
		if numbers {
			at = strings.LastIndexByte(item, '=')
		}
		pairs = append(pairs, pair{strings.TrimSpace(item[:max(at, 0)]), strings.TrimSpace(item[at+1:]), from})
	}
	return pairs
}

// pairsOf returns the entries of a map. Mistakes are reported without the text of the entry, which may hold a secret of a URL.
func (b *builder) pairsOf(s settings.Setting) []pair {
	v, _ := b.lookup(s)
	seen := map[string]bool{}
	var right []pair
	var texts []string
	for i, p := range v.pairs {
		switch {
		case p.name == "":
			b.problem(p.from, "%s: entry %d is not NAME=VALUE; in a flag or variable, every comma separates entries", s.Name, i+1)
			continue
		case seen[p.name]:
			b.problem(p.from, "%s: %q is listed twice", s.Name, p.name)
			continue
		}
		seen[p.name] = true
		right = append(right, p)
		texts = append(texts, strconv.Quote(p.name)+": "+mapValue(s, p.value))
	}
	slices.Sort(texts)
	b.config.values[s.Name] = strings.Join(texts, ", ")
	return right
}

// mapValue returns the value of an entry as YAML.
func mapValue(s settings.Setting, value string) string {
	if s.Type == typeNumberMap {
		return value
	}
	return strconv.Quote(value)
}

// splitList splits a list of a flag or an environment variable at commas.
func splitList(text string) []string {
	var items []string
	for _, item := range strings.Split(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// setting returns the text of a setting, its default when none was given.
func (b *builder) setting(s settings.Setting) given {
	v, ok := b.lookup(s)
	if !ok {
		v = given{text: s.Default, list: splitList(s.Default), from: fromDefault}
	}
	if s.Type == typePath {
		v.text = b.path(s.Name, v)
	}
	b.config.values[s.Name] = v.text
	if s.Type == typeList {
		b.config.values[s.Name] = quoted(v.list)
	}
	return v
}

// quoted returns texts as the items of a YAML list.
func quoted(items []string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = strconv.Quote(item)
	}
	return strings.Join(texts, ", ")
}

// secret is setting for a text that is never shown.
func (b *builder) secret(s settings.Setting) given {
	v, ok := b.lookup(s)
	if ok {
		b.config.secrets[s.Name] = v.from
	}
	return v
}

func (b *builder) enum(s settings.Setting) string { return b.oneOf(s, s.Name, b.setting(s)) }

func (b *builder) boolean(s settings.Setting) bool {
	v := b.setting(s)
	value, err := input.Bool(v.text)
	if err != nil {
		b.problem(v.from, "%s %v", s.Name, err)
	}
	b.config.values[s.Name] = strconv.FormatBool(value)
	return value
}

// build fills the configuration.
func (b *builder) build() {
	c := b.config
	hello := b.hello(b.setting(settings.SettingHello))
	c.values[settings.SettingHello.Name] = helloText(hello)
	c.InsecureAnonymous = b.boolean(settings.SettingInsecureAnonymous)
	key := b.flags.Key // at most one command is set
	c.KeyPath, c.KeyHost = key.New.Name+key.Show.File, key.New.Host+key.Show.Host
	c.Release = b.flags.Kubernetes.Prepare
	c.ExitWithStdin = b.boolean(settings.SettingExitWithStdin)
	c.AddressesFile = b.setting(settings.SettingAddressesFile).text
	c.LogJSON = b.enum(settings.SettingLogFormat) == "json"
	if err := c.LogLevel.UnmarshalText([]byte(b.enum(settings.SettingLogLevel))); err != nil {
		b.problem(settings.SettingLogLevel.Name, "%v", err)
	}
	b.origins()
	b.httpAPIHosts()
	b.aliases()
	b.storage()
	b.cluster()
	b.limits()
	b.tokens()
	principals := b.setting(settings.SettingPrincipalsFile)
	c.PrincipalsFile, c.PrincipalsFrom = principals.text, principals.from
	b.quotas()
	b.familyNames()
	b.adminToken()
	named := b.setting(settings.SettingAdminTokensFile)
	c.AdminTokensFile, c.AdminTokensFrom = named.text, named.from
	c.Audit = b.boolean(settings.SettingAudit)
	c.AdminOpenReads = b.boolean(settings.SettingAdminOpenReads)
	b.queueMetrics()
	standard := Listener{Hello: hello, TLS: b.defaultTLS()}
	b.httpAPI = b.boolean(settings.SettingHTTPApi)
	mode := b.defaultAuth()
	standard.Auth, standard.AuthFrom = mode.text, mode.from
	for _, l := range settings.Listeners {
		b.defaultListener(l, standard)
	}
	b.unixListener(standard)
	b.pipeListener(standard)
	b.quicListener(standard)
	for _, l := range b.file.listeners {
		b.fileListener(l, standard)
	}
	b.vault()
	if !b.flags.action.serves() {
		return // they serve no client, and in a container they run without the broker's keys
	}
	b.checkTokens()
	b.checkPrincipals()
	if c.Dev != nil {
		b.checkDev()
	}
	b.checkListeners()
	b.checkCluster()
	b.warnOfBlockedPorts()
	b.checkHTTPAPI()
	b.checkQueueMetrics()
	b.contracts()
}

func (b *builder) origins() {
	v := b.setting(settings.SettingWebsocketOrigins)
	for _, text := range v.list {
		origin, err := transport.NormalizeOrigin(strings.TrimSuffix(text, "/")) // as an address bar shows it
		if err != nil {
			b.problem(v.from, "%s: %v", settings.SettingWebsocketOrigins.Name, err)
			continue
		}
		b.config.Origins = append(b.config.Origins, origin)
	}
	b.config.values[settings.SettingWebsocketOrigins.Name] = quoted(b.config.Origins)
}

// hello reads immediate, delayed(ms) or off (compat.md section 2).
func (b *builder) hello(v given) session.Hello {
	hello, err := parseHello(v.text)
	if err != nil {
		b.problem(v.from, "%v", err)
	}
	return hello
}

// aliases looks at environment names of the public broker that ask for something this build does not have.
func (b *builder) aliases() {
	for _, a := range settings.Aliases {
		v := b.env(a.Name)
		switch {
		case v == "", a.WaitsFor == "":
		case a.Refuse != "" && strings.EqualFold(v, a.Refuse):
			b.problem(a.Name, "this build does not have %s", a.WaitsFor)
		default:
			b.config.Warnings = append(b.config.Warnings, fmt.Sprintf("%s has no effect: this build does not have %s", a.Name, a.WaitsFor))
		}
	}
}

// alias returns the value of the environment name that sets something.
func (b *builder) alias(sets string) (value, name string) {
	for _, a := range settings.Aliases {
		if a.Sets == sets {
			return cleaned("", b.env(a.Name)), a.Name
		}
	}
	return "", ""
}

// Parts of addresses that aliases set.
const (
	aliasBind     = "bind"
	aliasHTTPPort = "http_port"
	aliasTCPPort  = "tcp_port"
)

// portAlias is the alias for the port of a default listener; the admin listener has none and takes no foreign host either.
var portAlias = map[string]string{
	settings.ListenerHTTP.Name: aliasHTTPPort,
	settings.ListenerTCP.Name:  aliasTCPPort,
}

// defaultListener adds a listener of the specification. standard has their defaults.
func (b *builder) defaultListener(l settings.Listener, standard Listener) {
	v, ok := b.find("", l.Flag, l.Env, nil, l.Name)
	if !ok {
		v = given{text: l.Address, from: fromDefault}
	}
	if portName := portAlias[l.Name]; portName != "" && (!ok || v.from != "--"+l.Flag && v.from != l.Env) {
		v = b.withAliases(v, ok, portName)
	}
	b.config.values[l.Name] = v.text
	if isOff(v.text) {
		b.config.values[l.Name] = AddressOff
		return
	}
	listener := standard
	if l.Transport == TransportAdmin {
		listener = Listener{Hello: standard.Hello}
	}
	listener.Name, listener.Transport, listener.From, listener.Change = l.Name, l.Transport, v.from, "--"+l.Flag
	listener.HTTPAPI = b.servesHTTPAPI(l.Transport, given{})
	b.add(listener, v.text)
}

// withAliases applies the aliases for host and port to an address of the file or the default. The host alias counts for
// addresses that were not given.
func (b *builder) withAliases(v given, inFile bool, portName string) given {
	host, port, err := net.SplitHostPort(v.text)
	if err != nil {
		return v
	}
	bind, name := b.alias(aliasBind)
	switch bound := (Listener{Host: strings.Trim(bind, "[]")}); {
	case bind == "":
	case !inFile:
		host, v.from = bound.Host, name
	case !bound.Loopback() && (Listener{Host: host}).Loopback(): // in a container, no client could connect
		b.warn(v.from, "%s does not apply to this address, so other machines cannot reach %s", name, v.text)
	}
	switch p, name := b.alias(portName); {
	case strings.HasPrefix(p, "tcp://"):
		b.warn(name, "ignored: Kubernetes sets this variable for a service of that name")
	case p != "":
		port, v.from = p, name
	}
	v.text = net.JoinHostPort(host, port)
	return v
}

// fileListener adds a listener of the file. standard has its defaults.
func (b *builder) fileListener(l fileListener, standard Listener) {
	where := l.from
	l.Transport.text = spelled(kinds, l.Transport.text)
	l.Auth.text = spelled(settings.SettingAuth.Values, l.Auth.text)
	switch {
	case !slices.Contains(kinds, l.Transport.text):
		b.problem(cmp.Or(l.Transport.from, where), "transport %q is not tcp, unix, pipe, quic, websocket or admin", l.Transport.text)
		return
	case l.Address.text == "":
		b.problem(where, "listener without an address")
		return
	}
	listener := standard
	listener.Name, listener.Transport, listener.From, listener.Change = l.name, l.Transport.text, l.Address.from, l.Address.from
	listener.TLS = b.listenerTLS(l, standard.TLS)
	listener.HTTPAPI = b.servesHTTPAPI(l.Transport.text, l.HTTPAPI)
	if l.Hello.text != "" {
		listener.Hello = b.hello(l.Hello)
	}
	switch isAdmin := l.Transport.text == TransportAdmin; {
	case isAdmin && l.Auth.text != "":
		b.problem(l.Auth.from, "%s is for clients; an admin listener asks for %s", settings.SettingAuth.Name, settings.SettingAdminToken.Name)
	case isAdmin:
		listener.Auth, listener.AuthFrom = "", ""
	case slices.Contains(settings.SettingAuth.Values, l.Auth.text):
		listener.Auth, listener.AuthFrom = l.Auth.text, l.Auth.from
	case l.Auth.text != "":
		b.problem(l.Auth.from, "auth %q is not anonymous, token or peer", l.Auth.text)
	}
	switch isUnix, isPipe := l.Transport.text == KindUnix, l.Transport.text == KindPipe; {
	case !isPipe && l.Allow.from != "":
		b.problem(l.Allow.from, "allow is for a listener with the transport %s", KindPipe)
	case isPipe && l.tls.from != "" && !l.tls.off:
		b.problem(l.tls.from, "a named pipe has no TLS")
	case isUnix && l.tls.from != "" && !l.tls.off:
		b.problem(l.tls.from, "a Unix socket has no TLS")
	case isUnix:
		listener.Transport = TransportTCP
		b.addUnix(listener, b.path("address", l.Address), l.Mode)
	case l.Mode.text != "":
		b.problem(l.Mode.from, "mode is for a listener with the transport %s", KindUnix)
	case isPipe:
		b.addPipe(listener, l.Address.text, l.Allow)
	default:
		b.add(listener, l.Address.text)
	}
}

// add parses the address of a listener and keeps it.
func (b *builder) add(l Listener, address string) {
	host, port, err := parseAddress(address)
	if err != nil {
		b.problem(l.From, "%v", err)
		return
	}
	l.Host, l.Port = host, port
	b.config.Listeners = append(b.config.Listeners, l)
}

// parseAddress reads HOST:PORT. The host is localhost, an IP address, or empty for all interfaces.
func parseAddress(text string) (host string, port uint16, err error) {
	host, number, err := net.SplitHostPort(text)
	if err != nil {
		return "", 0, fmt.Errorf("address %q is not HOST:PORT", text)
	}
	p, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %q: port %q is not a number from 0 to 65535", text, number)
	}
	if strings.EqualFold(host, localhost) {
		host = localhost
	} else if _, err := netip.ParseAddr(host); host != "" && err != nil {
		return "", 0, fmt.Errorf("address %q: host %q is not localhost or an IP address", text, host)
	}
	return host, uint16(p), nil
}

// checkListeners looks at all listeners together.
func (b *builder) checkListeners() {
	clients := 0
	seen := map[string]Listener{}
	for _, l := range b.config.Listeners {
		if l.Transport != TransportAdmin {
			clients++
		}
		switch {
		case l.Loopback(), b.config.Dev != nil:
		case l.Transport == TransportAdmin && !b.config.hasAdminTokens():
			b.problem(l.From, "the admin listener %s can be reached from other machines; use a loopback address or %s",
				l.Address(), settings.SettingAdminTokenFile.Name)
		case l.Auth == AuthAnonymous && !b.config.InsecureAnonymous:
			b.problem(l.From, "anonymous listener %s can be reached from other machines; use a loopback address or --%s",
				l.Address(), settings.SettingInsecureAnonymous.Flag)
		}
		b.checkQUIC(l)
		if other, twice := seen[l.socket()]; twice && (l.Port != 0 || l.isLocal()) {
			b.problem(l.From, "address %s is already used by listener %s (%s)", l.Address(), other.Name, other.From)
		}
		seen[l.socket()] = l
	}
	if clients == 0 && !b.embedded && len(b.problems) == 0 {
		b.problem("", "all client listeners are off")
	}
}

// Prefixed returns the lines of an error, each behind prefix.
func Prefixed(prefix string, err error) string {
	return prefix + strings.ReplaceAll(err.Error(), "\n", "\n"+prefix)
}
