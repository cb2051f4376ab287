package agreement

import (
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

var retentionKey = GroupRetention + "/" + settings.SettingStreamRetention.Name

// machineLimits follow a machine's memory, disk or descriptors, so nodes may differ in them.
var machineLimits = []string{
	"attachment_buffer_bytes_max", "attachment_open_max", "cluster_disk_write_ms", "cluster_log_bytes_max",
	"cluster_log_entries_max", "connections_max", "inbound_total_bytes_max", "kv_cache_bytes",
	"outbound_total_bytes_max", "preauth_sessions_max", "queue_index_total_bytes_max", "storage_cache_bytes",
	"storage_memory_bytes_max", "storage_memtable_bytes", "storage_reserve_bytes",
}

// Digest returns the digests of the settings in which nodes must agree (CL-20). It compares what a
// setting means, and not its spelling or its path, so it reads the files that the settings name, and
// their references in remote, which may be nil.
//
// private says that only the cluster's own nodes receive the result. Otherwise it has nothing that
// derives from a secret, and needs nothing, because such a cluster has only anonymous listeners.
func Digest(c *config.Config, private bool, remote reload.Remote) Digests {
	d := Digests{}
	if private {
		d.addAuthentication(c, remote)
	}
	a := c.Auth
	for name, value := range map[string]string{
		settings.SettingFamilies.Name: fmt.Sprint(a.Families), settings.SettingFamilyMap.Name: mapText(a.FamilyMap),
		settings.SettingFamilyClaim.Name: a.FamilyClaim, settings.SettingOrganisationClaim.Name: a.OrganisationClaim,
	} {
		d.add(GroupFamilies, name, value)
	}
	var rules []string
	for _, rule := range c.StreamRetention {
		rules = append(rules, rule.String())
	}
	d.add(GroupRetention, settings.SettingStreamRetention.Name, setText(rules))
	d.add(GroupQuotas, settings.SettingStorageQuota.Name, mapText(c.StorageQuotas))
	defaults := bounds.Default()
	for _, b := range bounds.All {
		value, _ := c.Limits.Get(b.Name)
		followsMachine := slices.Contains(machineLimits, b.Name) || slices.Contains(c.Derived, b.Name)
		if usual, _ := defaults.Get(b.Name); value != usual && !followsMachine {
			d.add(GroupLimits, b.Name, strconv.FormatInt(value, 10))
		}
	}
	d.add(GroupZoneData, "time_zones", zoneRules())
	d.add(GroupDomains, "own_domains", mapText(ownDomains()))
	d.addHTTPAPI(c)
	return d
}

// addHTTPAPI adds nothing without the HTTP API. A node that lacks it serves it through the leader, so the
// difference would otherwise show only when that node leads.
func (d Digests) addHTTPAPI(c *config.Config) {
	var serving []string
	for _, l := range c.Listeners {
		if l.HTTPAPI {
			serving = append(serving, l.Name)
		}
	}
	if serving != nil {
		d.add(GroupListeners, settings.SettingHTTPApi.Name, setText(serving))
		d.add(GroupListeners, settings.SettingHTTPApiHosts.Name, setText(c.HTTPAPIHosts))
	}
}

func (d Digests) addAuthentication(c *config.Config, remote reload.Remote) {
	content := func(value, path string) string {
		if !reload.IsRemote(path) || remote == nil {
			return fileContent(value, path)
		}
		text, _ := remote.Content(path)
		return strings.TrimRight(text, "\r\n")
	}
	a, keySets := c.Auth, map[string]string{}
	for issuer, place := range a.JWKS {
		if u, err := url.Parse(place); err != nil || u.Host == "" || reload.IsRemote(place) {
			place = content("", place)
		}
		keySets[issuer] = place
	}
	for name, value := range map[string]string{
		settings.SettingHmacSecret.Name:       content(string(a.HMACSecret), a.HMACSecretFile),
		settings.SettingAdminToken.Name:       content(c.AdminToken, c.AdminTokenFile),
		settings.SettingPrincipalsFile.Name:   content("", c.PrincipalsFile),
		settings.SettingJwks.Name:             mapText(keySets),
		settings.SettingIssuers.Name:          setText(a.Issuers),
		settings.SettingAudiences.Name:        setText(a.Audiences),
		settings.SettingScopePrefixes.Name:    setText(a.ScopePrefixes),
		settings.SettingCustomClaim.Name:      a.CustomClaim,
		settings.SettingPermissionsClaim.Name: a.PermissionsClaim,
		settings.SettingRoleClaim.Name:        a.RoleClaim,
	} {
		d.add(GroupAuthentication, name, value)
	}
	if c.AdminTokensFile != "" {
		d.add(GroupAuthentication, settings.SettingAdminTokensFile.Name, content("", c.AdminTokensFile))
	}
	// These are omitted at their defaults, so that a node agrees with one of a release that lacks them.
	if a.HMACSecondSecretFile != "" {
		if second := content("", a.HMACSecondSecretFile); second != unreadable && !input.Blank([]byte(second)) {
			d.add(GroupAuthentication, settings.SettingHmacSecondSecretFile.Name, second)
		}
	}
	if a.TokenIDClaim != "" && a.TokenIDClaim != settings.SettingTokenIDClaim.Default {
		d.add(GroupAuthentication, settings.SettingTokenIDClaim.Name, a.TokenIDClaim)
	}
	if len(a.TokenTypes) > 0 {
		d.add(GroupAuthentication, settings.SettingTokenTypes.Name, setText(a.TokenTypes))
	}
	d.add(GroupAuthentication, settings.SettingProtectConnectors.Name, strconv.FormatBool(!a.OpenConnectors))
}

// unreadable stands for the content of a file that cannot be read.
const unreadable = "\x00unreadable"

// fileContent returns the text of a file without its last line breaks, or else value. An unreadable file
// differs from every readable one.
func fileContent(value, file string) string {
	if file == "" {
		return value
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return unreadable
	}
	return strings.TrimRight(string(text), "\r\n")
}

// setText returns the same text for lists that differ only in their order.
func setText(items []string) string {
	if len(items) == 0 {
		return ""
	}
	return fmt.Sprintf("%q", slices.Compact(slices.Sorted(slices.Values(items))))
}

func mapText[M ~map[K]V, K comparable, V any](m M) string {
	var items []string
	for key, value := range m {
		items = append(items, fmt.Sprintf("%#v=%#v", key, value))
	}
	return setText(items)
}
