package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// serviceAccountFile is where Kubernetes mounts a pod's JWT.
const serviceAccountFile = "/var/run/secrets/kubernetes.io/serviceaccount/token"

// remoteSettings may name a reference to the secret store in place of a file. The last three are keys
// of a listener's tls.
var remoteSettings = []string{
	settings.SettingTlsCert.Name, settings.SettingTlsKey.Name, settings.SettingTlsClientCa.Name,
	settings.SettingClusterTlsCert.Name, settings.SettingClusterTlsKey.Name, settings.SettingClusterTlsCa.Name,
	settings.SettingHmacSecretFile.Name, settings.SettingJwks.Name, settings.SettingPrincipalsFile.Name,
	settings.SettingAdminTokenFile.Name, settings.SettingAdminTokensFile.Name, settings.SettingHmacSecondSecretFile.Name,
	"cert", "key", "client_ca",
}

// keyPlace returns where the key of a certificate is. Without a key file, a certificate that the store
// signs comes with its key.
func keyPlace(cert, key string) string {
	if key == "" && reload.IsRemote(cert) && !strings.Contains(cert, "#") {
		return cert
	}
	return key
}

// vault reads the settings of the secret store, after all settings that may refer to it.
func (b *builder) vault() {
	address := b.setting(settings.SettingVaultAddress)
	v := &vault.Config{
		Address: address.text, CAFile: b.setting(settings.SettingVaultCa).text,
		Namespace: b.setting(settings.SettingVaultNamespace).text, Auth: b.enum(settings.SettingVaultAuth),
		AuthMount: strings.TrimPrefix(strings.Trim(b.setting(settings.SettingVaultAuthMount).text, "/"), "auth/"),
		Role:      b.setting(settings.SettingVaultRole).text, CredentialFile: b.setting(settings.SettingVaultCredentialFile).text,
	}
	if !b.flags.action.serves() {
		return
	}
	before := len(b.problems)
	firstFrom := b.references(v)
	if _, err := vault.ParseAddress(v.Address); v.Address != "" && err != nil {
		b.problem(address.from, "%s: %v", settings.SettingVaultAddress.Name, err)
	}
	switch {
	case len(b.problems) > before, b.missing(settings.SettingVaultAddress):
	case len(v.References) == 0 && v.Address != "":
		b.warn(address.from, "%s has no effect: no setting has a %s reference", settings.SettingVaultAddress.Name, reload.RemoteScheme)
	case len(v.References) == 0:
	case v.Address == "":
		b.problem(firstFrom, "a %s reference needs --%s", reload.RemoteScheme, settings.SettingVaultAddress.Flag)
	default:
		b.checkSignIn(v, address.from)
		b.config.Vault = v
	}
}

func (b *builder) checkSignIn(v *vault.Config, from string) {
	if v.Auth == vault.AuthKubernetes {
		v.CredentialFile = cmp.Or(v.CredentialFile, serviceAccountFile)
	}
	needs := func(s settings.Setting) {
		if !b.missing(s) {
			b.problem(from, "%s %s needs --%s", settings.SettingVaultAuth.Name, v.Auth, s.Flag)
		}
	}
	if v.CredentialFile == "" {
		needs(settings.SettingVaultCredentialFile)
	}
	switch err := vault.CheckPath(v.AuthMount); {
	case v.Auth == vault.AuthToken && v.Role+v.AuthMount != "": // a secret ID would be sent as a token
		b.problem(from, "%s and %s need %s %s or %s", settings.SettingVaultRole.Name, settings.SettingVaultAuthMount.Name,
			settings.SettingVaultAuth.Name, vault.AuthAppRole, vault.AuthKubernetes)
	case v.Auth != vault.AuthToken && v.Role == "":
		needs(settings.SettingVaultRole)
	case v.AuthMount != "" && err != nil:
		b.problem(from, "%s: %v", settings.SettingVaultAuthMount.Name, err)
	}
}

// referrer collects the references of a configuration.
type referrer struct {
	*builder
	vault     *vault.Config
	firstFrom string
	seen      map[[2]string]bool // path and place, because listeners share the default TLS
}

// references adds the references in use to v, and returns where the first was given.
func (b *builder) references(v *vault.Config) (firstFrom string) {
	c, r := b.config, &referrer{builder: b, vault: v, seen: map[[2]string]bool{}}
	for _, l := range c.Listeners {
		if l.TLS != nil {
			r.identity(l.TLS.CertFile, l.TLS.KeyFile, "", l.TLS.From)
			r.add(l.TLS.ClientCAFile, l.TLS.ClientCAFrom, vault.Issuers)
		}
	}
	if c.Cluster != nil && c.Cluster.TLS != nil {
		cert, _ := b.lookup(settings.SettingClusterTlsCert)
		ca, _ := b.lookup(settings.SettingClusterTlsCa)
		r.identity(c.Cluster.TLS.CertFile, c.Cluster.TLS.KeyFile, c.Cluster.Node, cert.from)
		r.add(c.Cluster.TLS.CAFile, ca.from, vault.Issuers)
	}
	r.add(c.Auth.HMACSecretFile, c.AuthFrom, vault.Secret)
	if second := r.add(c.Auth.HMACSecondSecretFile, c.AuthFrom, vault.Secret); second != nil {
		second.Optional = true
	}
	for _, issuer := range slices.Sorted(maps.Keys(c.Auth.JWKS)) {
		r.add(c.Auth.JWKS[issuer], c.AuthFrom, vault.Secret)
	}
	r.add(c.PrincipalsFile, c.PrincipalsFrom, vault.Secret)
	r.add(c.AdminTokenFile, c.AdminTokenFrom, vault.Secret)
	r.add(c.AdminTokensFile, c.AdminTokensFrom, vault.Secret)
	return r.firstFrom
}

// add records path if it is a reference to a secret, or of the kind also. It returns the new record, or nil.
func (r *referrer) add(path, from string, also vault.Kind) *vault.Reference {
	if !reload.IsRemote(path) || r.seen[[2]string{path, from}] {
		return nil
	}
	r.seen[[2]string{path, from}] = true
	reference, err := vault.ParseReference(path)
	switch {
	case err != nil:
		r.problem(from, "%q: %v", path, err)
	case reference.Kind != vault.Secret && reference.Kind != also:
		r.problem(from, "%q is the wrong kind of reference for this setting, which takes %sPATH#FIELD", path, reload.RemoteScheme)
	default:
		r.firstFrom = cmp.Or(r.firstFrom, from)
		r.vault.References = append(r.vault.References, reference)
		return &r.vault.References[len(r.vault.References)-1]
	}
	return nil
}

// identity records a certificate and its key. node is the default name, or empty for a listener.
func (r *referrer) identity(cert, key, node, from string) {
	added := r.add(cert, from, vault.Certificate)
	if added == nil || added.Kind != vault.Certificate {
		if key != cert {
			r.add(key, from, vault.Secret)
		}
		return
	}
	added.DefaultName = node
	if key != cert {
		added.KeyFile = key
	}
	switch {
	case reload.IsRemote(added.KeyFile):
		r.problem(from, "the store signs a key that stays in the broker: name a key file, or no key")
	case node == "" && !added.Named():
		r.problem(from, "%q needs a name, such as ?common_name=fitz.example.com", cert)
	case slices.ContainsFunc(r.vault.References, func(o vault.Reference) bool { return o.Text == cert && o.KeyFile != added.KeyFile }):
		r.problem(from, "%q is used with two different keys", cert)
	}
}
