package releases

import (
	"fmt"
	"os/exec"
	"path/filepath"
)

// Broker returns the path of a release's fitzd.
func Broker(root string, r Release) (string, error) { return Program(root, r, "broker/cmd/fitzd") }

// Program returns the path of a release's Go program, which it builds from a folder of that release at the first call
// on a machine. The program is not optimised, so do not measure its speed.
func Program(root string, r Release, source string) (string, error) {
	name := filepath.Base(source)
	folder, err := Cached(root, r, "unoptimised-"+name, func(tree, into string) error {
		// The dependencies are in the build cache. The rest compiles fastest without optimisation.
		build := exec.Command("go", "build", "-C", tree, "-buildvcs=false", "-gcflags=./...=-N -l -dwarf=false",
			"-ldflags=-s -w", "-o", into, "./"+source)
		if output, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, output)
		}
		return nil
	})
	return filepath.Join(folder, name), err
}
