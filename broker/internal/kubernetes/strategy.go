package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// checkPartition rejects manual restarts while a partition holds pods back, because clearRollingUpdate would restart them.
func (r *release) checkPartition(w workload) error {
	if !r.manualRestarts || w.partition() == 0 {
		return nil
	}
	return fmt.Errorf("%w: its partition is %d. Nothing was changed. Finish that update first, while all nodes are ready:\n"+
		`  kubectl --namespace %s patch statefulset %s --patch '{"spec":{"updateStrategy":{"rollingUpdate":null}}}'`,
		ErrPartition, w.partition(), w.set.Metadata.Namespace, r.Name)
}

// clearRollingUpdate removes the field that stays after a user has set a partition and reset it to 0. Kubernetes
// rejects it alongside OnDelete, and a server-side apply cannot remove a field that another program has written.
func (r *release) clearRollingUpdate(ctx context.Context, w workload) error {
	if !r.manualRestarts || w.set == nil || w.set.Spec.UpdateStrategy.RollingUpdate == nil {
		return nil
	}
	patch := json.RawMessage(`{"spec":{"updateStrategy":{"rollingUpdate":null}}}`)
	if err := r.api.apps().do(ctx, http.MethodPatch, "/statefulsets/"+r.Name, patch, &statefulSet{}); err != nil {
		return err
	}
	fmt.Fprintf(r.out, "updateStrategy.rollingUpdate is removed from the StatefulSet %s.\n", r.Name)
	return nil
}

// announceManualRestarts says that the release restarts no node. A rollback prints no notes, so only this tells its user.
func (r *release) announceManualRestarts() {
	if !r.manualRestarts {
		return
	}
	value := "manualRestarts"
	if r.Resizing {
		value = "resizing"
	}
	fmt.Fprintf(r.out, "No node restarts automatically, because this revision has %[1]s=true. Upgrades that reuse its values "+
		"restart none either, until you set %[1]s=false.\n"+
		"If this is a helm rollback that should restart the nodes, name a revision without that value.\n", value)
}
