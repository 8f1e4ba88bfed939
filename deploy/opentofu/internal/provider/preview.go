// Dry-runs planned changes, so that refusals appear before the apply.

package provider

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"google.golang.org/grpc/codes"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// preview dry-runs calls. A refusal is only a warning if the plan's other changes can resolve it.
func (r managed) preview(ctx context.Context, resp *resource.ModifyPlanResponse, calls ...call) {
	for _, one := range calls {
		response, err := r.cluster.dryRun(ctx, one)
		for _, effect := range response.Object("effects").Objects("items") {
			resp.Diagnostics.AddWarning("This change also affects "+effect.Text("subject"), effect.Text("message"))
		}

		err = r.cluster.rehearse(ctx, one, err)

		// Other kinds also depend on resources that they do not name, such as a default target.
		isIndependent := r.holds != "" && !r.cluster.namesPlanned(one.request)
		isInvalid := api.HasCode(err, codes.InvalidArgument) && !api.HasReason(err, "ambiguous")

		switch {
		// A replaced resource still exists, and a new dependency is not found yet.
		case err == nil, api.HasCode(err, codes.AlreadyExists):
		case api.HasCode(err, codes.NotFound) && !isIndependent:
		case api.IsUnanswered(err), api.HasCode(err, codes.Unauthenticated):
			report(&resp.Diagnostics, "Cannot call Keelson", err)
		case isInvalid && isIndependent, api.HasReason(err, "protected"):
			report(&resp.Diagnostics, "Keelson would refuse this change", err)
		case isShortage(err) && r.cluster.rehearsal.isCertain(err):
			resp.Diagnostics.AddError("Keelson would refuse this change", err.Error()+
				"\n\nThis counts the changes that were planned before it. If another change makes room, "+
				"add it to depends_on. Apply a deletion first, with -target.")
		default:
			resp.Diagnostics.AddWarning("Keelson would refuse this change now",
				err.Error()+"\n\nThe apply will fail unless an earlier change resolves this.")
		}
	}
}

// namesPlanned reports whether a request may refer to a resource that this plan creates or
// changes. A resource is planned after all that it depends on.
func (c *cluster) namesPlanned(value any) bool {
	switch value := value.(type) {
	case string:
		_, isPlanned := c.planned.Load(localName(value))
		return isPlanned && value != ""
	case []any:
		return slices.ContainsFunc(value, c.namesPlanned)
	case api.Object:
		for field, nested := range value {
			if field != "name" && field != "labels" && c.namesPlanned(nested) {
				return true
			}
		}
	}
	return false
}

// previewReplacement checks that an existing resource can make way for the planned one.
func (r managed) previewReplacement(
	ctx context.Context, old, plan api.Object, resp *resource.ModifyPlanResponse,
) error {
	if r.isAdopted() || r.cluster.client == nil {
		return nil
	}
	item, err := r.find(ctx, old)
	if item == nil || err != nil {
		return err
	}

	// The apply deletes the old resource first, which frees its quota and capacity.
	r.cluster.rehearsal.mayGainRoom.Store(true)

	r.preview(ctx, resp, call{"Delete" + r.message, requestFor(item, nil)})
	return r.refuseKeptVolumes(ctx, item, plan)
}

// previewDeletion fails the plan for a protected resource, before the apply deletes its users.
// Other refusals are expected, because those users still exist.
func (r managed) previewDeletion(
	ctx context.Context, prior api.Object, resp *resource.ModifyPlanResponse,
) {
	if prior == nil || r.cluster.client == nil || !api.HasMethod("Protect"+r.message) {
		return
	}

	_, err := r.cluster.dryRun(ctx, call{"Delete" + r.message, requestFor(prior, nil)})
	if api.HasReason(err, "protected") {
		report(&resp.Diagnostics, r.cannot("delete", prior), err)
	}
}

// previewNamesake handles "taint" and -replace, which reach a provider as a creation.
func (r managed) previewNamesake(
	ctx context.Context, plan api.Object, resp *resource.ModifyPlanResponse,
) error {
	isTenantOwned := api.Accepts("Create"+r.message, "tenant")
	if !isTenantOwned || hasUnknown(plan["name"]) || hasUnknown(plan["tenant"]) {
		return nil
	}

	tenant := plan.Text("tenant")
	if tenant == "" {
		identity, err := r.cluster.call(ctx, "GetIdentity", api.Object{})
		if err != nil {
			return err
		}
		tenant = identity.Text("tenant")
	}

	namesake := api.Object{"id": tenant + "/" + plan.Text("name")}
	return r.previewReplacement(ctx, namesake, plan.With(api.Object{"tenant": tenant}), resp)
}

// refuseKeptVolumes fails if a new VM would create a volume that exists and does not go with the
// old VM. The apply would delete the old VM, and then be unable to create the new one.
func (r managed) refuseKeptVolumes(ctx context.Context, old, plan api.Object) error {
	for _, disk := range plan.Objects("disks") {
		if disk["new_volume"] == nil {
			continue
		}
		name := localName(disk.Object("new_volume").Text("name"))
		if name == "" {
			name = plan.Text("name") + "-" + disk.Text("name")
		}
		if plan.Text("tenant") == old.Text("tenant") && slices.Contains(ownedVolumes(old), name) {
			continue
		}

		_, err := r.cluster.call(ctx, "GetVolume", api.Object{"name": plan.Text("tenant") + "/" + name})
		if api.HasCode(err, codes.NotFound) || api.HasCode(err, codes.InvalidArgument) {
			continue
		}
		if err != nil {
			return err
		}
		return fmt.Errorf("volume %q outlives the old VM, so the new one cannot create it.\n\n"+
			"To attach it to the new VM, write volume = %q in place of the new_volume of disk %q.",
			name, name, disk["name"])
	}
	return nil
}

// ownedVolumes lists the volumes that are deleted with a VM.
func ownedVolumes(vm api.Object) (names []string) {
	for _, disk := range vm.Objects("disks") {
		if source := disk.Object("new_volume"); source != nil && source["keep"] != true {
			names = append(names, localName(source.Text("name")))
		}
	}
	return names
}
