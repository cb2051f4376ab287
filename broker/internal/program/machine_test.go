package program

import (
	"math"
	"path/filepath"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

//
func TestMemoryComesFromTheFirstSourceThatLimitsIt(t *testing.T) {
	const unset = math.MaxInt64
	none := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	for _, c := range []struct {
		goLimit        int64
		cgroup, system memlimit.Provider
		want           Memory
	}{
		{700, memlimit.Limit(1000), memlimit.Limit(5000), Memory{700, "GOMEMLIMIT"}},
		{unset, memlimit.Limit(1000), memlimit.Limit(5000), Memory{900, "cgroup"}},
		{unset, memlimit.Limit(1000), none, Memory{900, "cgroup"}},
		{unset, memlimit.Limit(9000), memlimit.Limit(5000), Memory{5000, "machine"}},
		{unset, none, memlimit.Limit(5000), Memory{5000, "machine"}},
		{unset, none, none, Memory{0, "machine"}},
	} {
		if got := findMemory(c.goLimit, c.cgroup, c.system); got != c.want {
			t.Errorf("found %+v, want %+v", got, c.want)
		}
	}
}

func TestDiskOfADirectoryThatDoesNotExistYetIsItsParents(t *testing.T) {
	dir, p := t.TempDir(), &Program{}
	if got, want := p.diskBytes(filepath.Join(dir, "new", "data")), p.diskBytes(dir); got != want || want == 0 {
		t.Errorf("%d bytes, want %d", got, want)
	}
}
