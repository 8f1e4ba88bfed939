// Plans creations, updates and replacements.

package provider

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"google.golang.org/grpc/codes"

	"keelson.io/terraform-provider-keelson/internal/api"
)

func (r managed) ModifyPlan(
	ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse,
) {
	if req.Plan.Raw.IsNull() {
		r.previewDeletion(ctx, objectFrom(req.State.Raw), resp)
		return
	}
	prior, config := objectFrom(req.State.Raw), objectFrom(req.Config.Raw)
	plan := r.specIn(config)
	for _, name := range []string{"name", "tenant", "labels", secretsVersion} {
		plan[name] = config[name]
	}
	if prior == nil {
		r.planCreate(ctx, plan, resp)
		return
	}
	if plan["tenant"] == nil {
		plan["tenant"] = prior["tenant"]
	}
	summary := r.cannot("change", prior)
	if report(&resp.Diagnostics, summary, r.refuseUnknown(prior, plan)) {
		return
	}
	if r.planRename(prior, plan, resp) {
		report(&resp.Diagnostics, summary, r.previewReplacement(ctx, prior, plan, resp))
		return
	}
	report(&resp.Diagnostics, summary, r.planUpdate(ctx, prior, plan, resp))
}

func (r managed) planCreate(
	ctx context.Context, plan api.Object, resp *resource.ModifyPlanResponse,
) {
	if r.addsCapacity {
		r.cluster.rehearsal.mayGainRoom.Store(true)
	}
	if !hasUnknown(plan) && !r.isAdopted() && r.cluster.client != nil {
		r.preview(ctx, resp, r.createCall(plan))
	}
	if r.cluster.client != nil && !resp.Diagnostics.HasError() {
		report(&resp.Diagnostics, r.cannot("create", plan), r.previewNamesake(ctx, plan, resp))
	}
	r.cluster.planned.Store(plan.Text("name"), true)

	open := api.Object{"id": unknown{}, "uid": unknown{}, "tenant": unknown{}, "status": unknown{}}
	assign(&resp.Plan.Raw, withOutputs(plan, open))
}

// planRename returns whether a new name or tenant replaces the resource.
func (r managed) planRename(prior, plan api.Object, resp *resource.ModifyPlanResponse) bool {
	for _, name := range []string{"name", "tenant"} {
		if plan[name] == prior[name] {
			continue
		}
		resp.RequiresReplace.Append(path.Root(name))
		if r.holds != "" {
			resp.Diagnostics.AddAttributeWarning(path.Root(name),
				fmt.Sprintf("Replacing %s %q cannot be undone", r.noun, prior["id"]),
				fmt.Sprintf("A new %s deletes the %s and %s.", name, r.noun, r.holds))
		}
	}
	return len(resp.RequiresReplace) > 0
}

func (r managed) planUpdate(
	ctx context.Context, prior, config api.Object, resp *resource.ModifyPlanResponse,
) error {
	plan := withOutputs(config, prior)
	isLabelled := prior["labels"] != nil && !hasUnknown(config["labels"])
	if isLabelled && same(prior.Object("labels"), config.Object("labels")) {
		plan["labels"] = prior["labels"]
	}
	calls := r.labelCalls(prior, plan, prior)
	if r.mayDiffer(prior, config) {
		change, err := r.compare(ctx, prior, config)
		// A name can be ambiguous until the plan has created the resource that it means.
		isPremature := hasUnknown(r.specIn(config)) || api.HasReason(err, "ambiguous")
		if err != nil && !(isPremature && api.HasCode(err, codes.InvalidArgument)) {
			return err
		}
		if err := r.planReplacement(change, resp); err != nil {
			return err
		}

		imported, problems := resp.Private.GetKey(ctx, importedKey)
		resp.Diagnostics.Append(problems...)
		for _, field := range r.specFields() {
			if plan[field.TextName()], err = change.planned(field, imported != nil); err != nil {
				return err
			}
		}
		if len(resp.RequiresReplace) == 0 {
			calls = append(calls, r.specCalls(change)...)
		}
	}

	if hasUnknown(r.specIn(config)) || (r.addsCapacity && len(calls) > 0) {
		r.cluster.rehearsal.mayGainRoom.Store(true)
	}

	for _, one := range calls {
		// A spec of configured and stored values may be invalid although the final one is not.
		isPartial := one.method == "Update"+r.message && hasUnknown(r.specIn(config))
		if !isPartial && !hasUnknown(one.request) {
			r.preview(ctx, resp, one)
		}
	}

	typ := resp.Plan.Raw.Type()
	if len(calls) > 0 || !toTerraform(typ, plan).Equal(toTerraform(typ, prior)) {
		plan["status"] = r.plannedStatus(prior, plan)
		r.cluster.planned.Store(plan.Text("name"), true)
	}
	assign(&resp.Plan.Raw, plan)
	return nil
}

// planReplacement handles changes to immutable fields. They can also be drift, such as a replica
// that an administrator has moved, so they never replace a resource that holds data.
func (r managed) planReplacement(change edit, resp *resource.ModifyPlanResponse) error {
	if r.holds == "" {
		for _, field := range r.specFields() {
			name := field.TextName()
			if api.IsImmutable(field) && (change.isChanged(name) || hasUnknown(change.config[name])) {
				resp.RequiresReplace.Append(path.Root(name))
			}
		}
		return nil
	}
	problems := ""
	for _, one := range change.conflicts(r.specFields(), "") {
		stored, _ := json.Marshal(one.stored)
		problems += fmt.Sprintf("%s is %s, and cannot be changed in place.\n", one.path, stored)
	}
	if problems == "" {
		return nil
	}
	return fmt.Errorf("%s\nSet the current value in the configuration. To replace the %s, "+
		`which deletes %s, run "tofu taint" first.`, problems, r.noun, r.holds)
}
