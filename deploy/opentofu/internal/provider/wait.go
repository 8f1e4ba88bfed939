// Waits for the nodes to carry out a change.

package provider

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// Agents retry a failed step, so a failure is final only if it lasts this long.
const failurePeriod = 45 * time.Second

func phaseOf(item api.Object) string {
	return item.Object("status").Text("phase")
}

func hasReadyPhase(item api.Object) bool {
	return phaseOf(item) == "ready"
}

// isScanned also holds for a backup target that has no secrets yet.
func isScanned(item api.Object) bool {
	return item.Object("status")["scanning"] != true && phaseOf(item) != "failed"
}

func (s service) awaitReady(ctx context.Context, state api.Object) (item api.Object, err error) {
	lastHealthy := time.Now()
	for range api.Attempts(ctx, s.cluster.timeout) {
		if item, err = s.require(ctx, state); err != nil || s.isReady == nil || s.isReady(item) {
			return item, err
		}
		if phaseOf(item) != "failed" {
			lastHealthy = time.Now()
		} else if time.Since(lastHealthy) > failurePeriod {
			break
		}
	}
	return nil, s.unfinished("ready", item)
}

// awaitDeletion returns at once for an item that is not being deleted.
func (s service) awaitDeletion(ctx context.Context, state api.Object) (err error) {
	var item api.Object
	for range api.Attempts(ctx, s.cluster.timeout) {
		item, err = s.find(ctx, state)
		if err != nil || item.Object("meta")["deletion_requested_at"] == nil {
			return err
		}
	}
	return s.unfinished("deleted", item)
}

func (k *kind) unfinished(goal string, item api.Object) error {
	status := item.Object("status")
	sources := []api.Object{status, status.Object("engine")}
	var lines []string
	for _, one := range slices.Concat(sources, status.Objects("conditions")) {
		if one.Text("message") != "" && one["status"] != "true" {
			lines = append(lines, one.Text("message"))
		}
	}
	lines = append(lines, fmt.Sprintf("for details: keelson %s show %s", k.noun, item["id"]))
	return fmt.Errorf("%s %q is not %s yet; its phase is %s\n%s",
		k.noun, item["id"], goal, phaseOf(item), strings.Join(lines, "\n"))
}
