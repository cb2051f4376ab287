package kubernetes

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// The two sizes of a cluster.
const small, large = 3, bounds.ClusterNodesMax

// checkFormat rejects a program that cannot open the data.
func (e existing) checkFormat(known uint64) error {
	if e.format <= known {
		return nil
	}
	return fmt.Errorf("%w: the data has format %d, and this image knows formats up to %d. Nothing was changed. "+
		"Keep the newer image, or restore the backup from before the upgrade into a new release", ErrOlderFormat, e.format, known)
}

// size returns how many nodes the cluster has, or 0 if nothing tells. Fewer than three members or claims say nothing,
// because the cluster may be founded, restored or recovered just now.
func (e existing) size() int {
	switch {
	case e.members >= small:
		return e.members
	case e.claims[3] || e.claims[4]:
		return large
	case e.claims[0] && e.claims[1] && e.claims[2]:
		return small
	}
	return 0
}

// checkNodes rejects another number of nodes, unless the operator follows the steps that it names.
func (e existing) checkNodes(r *release) error {
	const move = "Set nodes=%s again. Install a second release with nodes=%d, and move each tenant to it " +
		"with fitz family freeze, export, import and thaw. If you need none of the data, uninstall, " +
		"delete the volume claims, and install again"
	switch want, has := r.nodes(), e.size(); {
	case e.mode == modeSingle && want > 1:
		return fmt.Errorf("%w: %s has the data of a single broker, which a cluster cannot open. "+move, ErrResize, r.claim(0), "1", want)
	case want == 1 && (e.mode == modeCluster || has > 0):
		return fmt.Errorf("%w: the volumes belong to a cluster, and a single broker cannot open them. "+move, ErrResize, "3 or 5", want)
	case r.Resizing && !e.hasClaims():
		return fmt.Errorf("%w: resizing is set, but there is no cluster yet. Install without it", ErrResize)
	case has == 0 || has == want || r.Resizing && e.members >= small:
		return nil
	case e.members < small:
		return fmt.Errorf("%w: there are volumes of %d nodes, and no cluster answers. Start it with nodes=%d first. "+
			"If %s and %s are left over from a change to three nodes, delete them", ErrResize, has, has, r.claim(3), r.claim(4))
	default:
		return fmt.Errorf("%w: the cluster has %d nodes, and nodes is %d. Nothing was changed. "+
			"When all nodes are ready, take these steps:\n%s",
			ErrResize, has, want, r.resizeSteps())
	}
}

func (r *release) resizeSteps() string {
	steps := fmt.Sprintf(`1. Upgrade with nodes=%[1]d and resizing=true, and do not wait for the pods.
2. Delete the pods %[2]s, %[3]s and %[4]s one at a time. After each, wait until it is ready again.
3. Wait until "kubectl exec %[2]s -- fitz cluster status" lists %[1]d nodes, each as leader or voter.
4. Upgrade with nodes=%[1]d and resizing=false.`, r.nodes(), r.pod(0), r.pod(1), r.pod(2))
	if r.nodes() == small {
		steps += fmt.Sprintf("\n5. Delete the claims %s and %s.", r.claim(3), r.claim(4))
	}
	return steps
}
