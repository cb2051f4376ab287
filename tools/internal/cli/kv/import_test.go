package kv

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestImportReadsTheUsualSpellingsOfAnExpiry(t *testing.T) {
	t.Parallel()
	began := time.Now()
	at := began.Add(time.Hour).Truncate(time.Minute).UTC()
	parse := func(members string) (exported, error) {
		return parseExported(1, `{"key":"k","value":"v",`+members+`}`)
	}
	east := at.In(time.FixedZone("CET", 3600))
	for _, members := range []string{
		at.Format(`"expires_at":"` + time.RFC3339 + `"`), at.Format(`"expiresAt":"2006-01-02T15:04:05.000Z"`),
		east.Format(`"Expires-At":"2006-01-02 15:04:05.000000-07:00"`), east.Format(`"expiry":"2006-01-02 15:04:05-07"`),
		east.Format(`"expires":"2006-01-02t15:04-0700"`), `"expiration":"` + east.String() + `"`,
		at.Format(`"expires":"Mon, 02 Jan 2006 15:04:05 GMT"`), at.Format(`"expire_at":"2006-01-02 15:04:05 UTC"`),
		fmt.Sprint(`"exp":`, at.Unix()), fmt.Sprintf(`"expireAt":"%d"`, at.UnixMilli()),
		fmt.Sprint(`"ttl":5,"expires_at":`, at.Unix()),
	} {
		if x, err := parse(members); err != nil || !x.expiresAt.Equal(at) || x.unknown != nil {
			t.Errorf("%s: %v, %q, %v", members, x.expiresAt, x.unknown, err)
		}
	}
	for _, members := range []string{
		`"ttl":3600`, `"TTL":"3600"`, `"ttl":3.6e3`, `"ttl":"1h"`, `"ttl_seconds":3600`, `"expiresIn":3600`, `"pttl":3600000`,
		`"ttl_ms":3600000,"ttl":3600`, `"ttl":3600,"expires_at":null`,
	} {
		if x, err := parse(members); err != nil || x.expiresAt.Before(began.Add(time.Hour)) || time.Until(x.expiresAt) > time.Hour {
			t.Errorf("%s: %v, %v", members, x.expiresAt, err)
		}
	}
	for _, members := range []string{`"ttl":-1`, `"ttl":0`, `"ttl":null`, `"expires_at":""`, `"expires_at":"0001-01-01T00:00:00Z"`} {
		if x, err := parse(members); err != nil || !x.expiresAt.IsZero() {
			t.Errorf("%s: %v, %v", members, x.expiresAt, err)
		}
	}
	for members, want := range map[string]string{
		`"expires_at":"2030-01-02 15:04:05"`: `"expires_at": "2030-01-02 15:04:05" has no time zone`,
		`"expiry":"01/02/2030"`:              `"expiry": "01/02/2030" is not a time`,
		`"expires":3600`:                     `call a time to live "ttl"`,
		`"expires_at":"9999-01-01T00:00Z"`:   "kv_ttl_ms_max",
		`"ttl":1900000000`:                   `call Unix time "expires_at"`,
		`"ttl":"NaN"`:                        "neither a number",
		`"ttl":true`:                         "neither a number",
		`"ttl":60,"pttl":60`:                 `"pttl": an earlier member`,
		`"Value":"w"`:                        `"Value": it is given twice`,
	} {
		if _, err := parse(members); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", members, err, want)
		}
	}
}
