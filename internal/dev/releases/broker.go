package releases

import (
	"fmt"
	"os/exec"
	"path/filepath"
)

// Broker returns the path of a release's fitzd, which it builds at the first call on a machine. The program is not
// optimised, so do not measure its speed.
func Broker(root string, r Release) (string, error) {
	folder, err := Cached(root, r, "unoptimised-fitzd", func(tree, into string) error {
		// The dependencies are in the build cache. The rest compiles fastest without optimisation.
		build := exec.Command("go", "build", "-C", tree, "-buildvcs=false", "-gcflags=./...=-N -l -dwarf=false",
			"-ldflags=-s -w", "-o", into, "./broker/cmd/fitzd")
		if output, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, output)
		}
		return nil
	})
	return filepath.Join(folder, "fitzd"), err
}
