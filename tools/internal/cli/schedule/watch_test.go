package schedule

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestSlowScheduleDelaysOnlyItself(t *testing.T) {
	started, release := make(chan string), make(chan struct{})
	l := newLanes(t.Context(), func(n fitz.Notice) {
		started <- n.Route + string(n.Body)
		if n.Route == "slow" {
			<-release
		}
	})
	for i := range watchWaitingMax + 2 {
		err := l.add(fitz.Notice{Route: "slow", Body: fmt.Append(nil, i)})
		if (err != nil) != (i > watchWaitingMax) {
			t.Fatalf("occurrence %d: %v", i, err)
		}
	}
	expect := func(want string) {
		t.Helper()
		if got := <-started; got != want {
			t.Fatalf("%s started, want %s", got, want)
		}
	}
	expect("slow0")
	if err := l.add(fitz.Notice{Route: "quick"}); err != nil {
		t.Fatal(err)
	}
	expect("quick")
	close(release)
	for i := range watchWaitingMax {
		expect(fmt.Sprint("slow", i+1))
	}
	l.running.Wait()
	if err := l.loss(); err == nil || !strings.Contains(err.Error(), "for 1 occurrence;") {
		t.Errorf("the dropped occurrence is reported as %v", err)
	}
	if len(l.byRoute) > 0 || l.bytes != 0 {
		t.Errorf("%d lanes and %d bytes are left", len(l.byRoute), l.bytes)
	}
}
