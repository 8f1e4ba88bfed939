// Volumes have a method for each change instead of an update.

package provider

import (
	"context"

	"keelson.io/terraform-provider-keelson/internal/api"
)

func createVolume(request api.Object) call {
	spec := request.Object("spec")
	if spec.Text("source_snapshot") == "" {
		return call{"CreateVolume", request}
	}
	restore := spec.With(api.Object{
		"snapshot": spec["source_snapshot"],
		"volume":   request["name"],
		"tenant":   request["tenant"],
		"labels":   request["labels"],
	})
	delete(restore, "source_snapshot")
	return call{"RestoreSnapshot", restore}
}

func updateVolume(change edit) (calls []call) {
	if change.isChanged("size_bytes") {
		size := api.Object{"size_bytes": change.wanted["size_bytes"]}
		calls = append(calls, call{"ResizeVolume", requestFor(change.stored, size)})
	}
	if change.isChanged("deletion_protection") {
		enabled := api.Object{"enabled": change.wanted["deletion_protection"]}
		calls = append(calls, call{"ProtectVolume", requestFor(change.stored, enabled)})
	}
	return calls
}

// observeVolume hides the internal snapshot through which a volume is created from an image.
func observeVolume(_ context.Context, _ *cluster, item api.Object) error {
	if item["image"] != nil {
		item["source_snapshot"] = ""
	}
	return nil
}

// isVolumeReady accepts a degraded volume after an update, which does not depend on its repair.
func isVolumeReady(item api.Object) bool {
	isUpdated := item.Object("meta").Int("generation") > 1
	isUsable := hasReadyPhase(item) || (isUpdated && phaseOf(item) == "degraded")
	return isUsable && hasItsSize(item)
}

func hasItsSize(item api.Object) bool {
	return item.Object("status").Int("actual_size_bytes") >= item.Int("size_bytes")
}
