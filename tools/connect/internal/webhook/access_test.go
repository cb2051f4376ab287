//go:build unix

package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
)

const jwtSecret = "a secret of this test, of enough bytes"

// wildcardJWT returns a JWT with wildcard permissions. It is signed here, so that this module needs no JWT library.
func wildcardJWT(expires int64) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"iss":"","sub":"runner","aud":"fitz","tid":"dev","exp":%d,`+
		`"permissions":["kv://**","lease://**","queue://**"]}`, expires)
	signed := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte(jwtSecret))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil))
}

// requireJWTs restarts the broker with a secret.
func requireJWTs(t *testing.T, rig *connecttest.Rig) {
	broker := rig.Broker.(*connecttest.Process)
	broker.Kill()
	broker.Args = append(broker.Args, "--family", "dev=1", "--hmac-secret-file", connecttest.File(t, jwtSecret))
	broker.Start()
}

func TestDenialOfAWildcardNamesThePermissionThatIsMissing(t *testing.T) {
	const advice = "with protect_connectors, only a permission that names the realm writes there, such as kv://fitz-connect/**"
	rig := connecttest.NewRig(t, `{kind: webhook, url: "http://`+connecttest.Address(t)+`"}`)
	rig.Apply(sinkOfE)
	requireJWTs(t, rig)
	token := wildcardJWT(time.Now().Add(time.Hour).Unix())
	t.Setenv(fitz.EnvToken, token)
	if out, code := rig.CLI("rm", connecttest.Name); code != 1 || !strings.Contains(out, advice) {
		t.Errorf("exit code %d: %s", code, out)
	}
	runner := rig.StartRunner()
	runner.Kill()
	runner.Env = append(runner.Env, fitz.EnvToken+"="+token)
	runner.Start()
	rig.Await("the runner's advice", func() bool { return strings.Contains(runner.Log(), advice) })
}

// The broker ignores the JWT until it restarts with a secret, so the runner is running when the JWT is rejected.
func TestRunnerExitsWhenItsFixedJWTHasExpired(t *testing.T) {
	rig := connecttest.NewRig(t, `{kind: webhook, url: "http://`+connecttest.Address(t)+`"}`)
	runner := rig.StartRunner()
	runner.Kill()
	runner.Env = append(runner.Env, fitz.EnvToken+"="+wildcardJWT(1000))
	started := strings.Count(runner.Log(), "runner started")
	runner.Start()
	rig.Await("the runner to start", func() bool { return strings.Count(runner.Log(), "runner started") > started })

	requireJWTs(t, rig)
	rig.Await("the runner's error", func() bool { return strings.Contains(runner.Log(), "fitz-connect: connect") })
	if log := runner.Log(); strings.Count(log, "auth.rejected: token expired") != 1 {
		t.Errorf("the log must give the reason once: %s", log)
	}
}
