package provider

import (
	"context"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"google.golang.org/grpc/codes"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// How long a resource may still be in use after its users were deleted.
const releasePeriod = 30 * time.Second

func (r managed) Delete(
	ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse,
) {
	state := objectFrom(req.State.Raw)
	report(&resp.Diagnostics, r.cannot("delete", state), r.delete(ctx, state))
}

func (r managed) delete(ctx context.Context, state api.Object) error {
	item, err := r.find(ctx, state)
	if item == nil || err != nil {
		return err
	}
	if r.isAdopted() {
		return r.releaseNode(ctx, state)
	}
	for range api.Attempts(ctx, min(releasePeriod, r.cluster.timeout)) {
		_, err = r.cluster.call(ctx, "Delete"+r.message, requestFor(state, nil))
		if !api.HasReason(err, "in-use") {
			break
		}
	}
	isGone := api.HasCode(err, codes.NotFound) || api.HasReason(err, "uid-mismatch")
	if err != nil && !isGone && !api.HasReason(err, "already-applied") {
		return err
	}
	if err := r.awaitDeletion(ctx, state); err != nil {
		return err
	}
	// A replacement needs the names of the VM's volumes.
	disks := service{volumes, r.cluster}
	for _, volume := range item.Object(ownVolumes) {
		if err := disks.awaitDeletion(ctx, api.AsObject(volume)); err != nil {
			return err
		}
	}
	return nil
}
