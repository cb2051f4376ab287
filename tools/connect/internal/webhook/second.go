package webhook

import (
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// secondSecrets are accepted alongside an endpoint's secrets during a rotation. Each is empty otherwise.
type secondSecrets struct{ token, password, hmacSecret string }

// readSecond reads the second secrets, after the first ones.
func (s *settings) readSecond(f *fields.Map, e *kind.Endpoint) {
	read := func(setting, first string) string {
		key := "second_" + setting
		second := f.OptionalSecret(key)
		switch given := f.Has(key) || f.Has(key+"_file"); {
		case given && first == "":
			f.Fail(key, "it needs %s", setting)
		case given && s.listen == "" && setting != "hmac_secret":
			f.Fail(key, "a sink sends only one %s; let its server accept both during a rotation", setting)
		case second != "" && len(second) < secretBytesMin:
			f.Fail(key, "must have at least %d bytes", secretBytesMin)
		}
		return second
	}
	s.second = secondSecrets{read("token", s.token), read("password", e.Password), read("hmac_secret", s.hmacSecret)}
}
