//go:build unix

package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
)

const jwtSecret = "a secret of this test, of enough bytes"

// expiredJWT is signed here, so that this module needs no JWT library.
func expiredJWT() string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := []byte(`{"iss":"","sub":"runner","aud":"fitz","tid":"dev","exp":1000,"permissions":["kv://**"]}`)
	signed := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte(jwtSecret))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil))
}

// The broker ignores the JWT until it restarts with a secret, so the runner is running when the JWT is rejected.
func TestRunnerExitsWhenItsFixedJWTHasExpired(t *testing.T) {
	rig := connecttest.NewRig(t, `{kind: webhook, url: "http://`+connecttest.Address(t)+`"}`)
	runner := rig.StartRunner()
	runner.Kill()
	runner.Env = append(runner.Env, fitz.EnvToken+"="+expiredJWT())
	started := strings.Count(runner.Log(), "runner started")
	runner.Start()
	rig.Await("the runner to start", func() bool { return strings.Count(runner.Log(), "runner started") > started })

	broker := rig.Broker.(*connecttest.Process)
	broker.Kill()
	broker.Args = append(broker.Args, "--family", "dev=1", "--hmac-secret-file", connecttest.File(t, jwtSecret))
	broker.Start()
	rig.Await("the runner's error", func() bool { return strings.Contains(runner.Log(), "fitz-connect: connect") })
	if log := runner.Log(); strings.Count(log, "auth.rejected: token expired") != 1 {
		t.Errorf("the log must give the reason once: %s", log)
	}
}
