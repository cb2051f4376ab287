package httpapitest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// page runs the guide's function follow with JWTs that last two seconds, and appends a record whenever it fetches one.
// The second fetch fails.
const page = `
const sign = (permission, seconds) => {
  const encode = (part) => Buffer.from(JSON.stringify(part)).toString('base64url');
  const claims = { iss: '', aud: 'fitz', sub: 'page', tid: 'dev', permissions: [permission], exp: Date.now() / 1000 + seconds };
  const text = encode({ alg: 'HS256' }) + '.' + encode(claims);
  return text + '.' + require('node:crypto').createHmac('sha256', secret).update(text).digest('base64url');
};
const route = 'stream://a/b/c';
let fetched = 0, appended = 0, received = 0;
async function fetchToken() {
  if (++fetched === 2) throw new TypeError('Failed to fetch');
  const headers = { 'Content-Type': 'application/json', Authorization: 'Bearer ' + sign(route, 600) };
  const body = JSON.stringify({ route, records: [{ body: String(++appended) }] });
  const response = await fetch(api + '/stream.append', { method: 'POST', headers, body });
  if (!response.ok) throw new Error(await response.text());
  return sign(route + '#read', 2);
}
console.warn = () => {};
follow(api, route, fetchToken, (record) => {
  console.log(record.body);
  if (++received === 2) process.exit(0);
});
`

func TestGuidesPageRenewsItsTokenAndResumes(t *testing.T) {
	const secret = "a secret of more than thirty-two bytes"
	file := filepath.Join(t.TempDir(), "secret")
	r := newRig(t, 1, "--auth", "token", "--hmac-secret-file", file, "--family", "dev=1")
	r.must(os.WriteFile(file, []byte(secret), 0o600))
	text, err := os.ReadFile(root + guide)
	r.must(err)
	follow := regexp.MustCompile("(?s)```js\n(.*?)```").FindSubmatch(text)[1]
	script := fmt.Sprintf("const api = '%s/v1', secret = %q;\n%s%s", r.startSingle(), secret, follow, page)
	if got := r.run("node", "--no-warnings", "--experimental-eventsource", "-e", script); got != "1\n2\n" {
		t.Errorf("the page gets %q", got)
	}
}
