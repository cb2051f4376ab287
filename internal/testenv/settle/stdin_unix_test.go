//go:build unix

package settle

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestPipedStdinIsPolled(t *testing.T) {
	const childVariable = "SETTLE_TEST_CHILD"
	if os.Getenv(childVariable) == "" {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env, child.Stdin = append(os.Environ(), childVariable+"=1"), strings.NewReader("")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	in, err := Stdin()
	if err != nil {
		t.Fatal(err)
	}
	if err := in.SetReadDeadline(time.Time{}); err != nil { // only a polled file has deadlines
		t.Error(err)
	}
}
