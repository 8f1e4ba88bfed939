package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"keelson.io/terraform-provider-keelson/internal/api"
)

func (r managed) Create(
	ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse,
) {
	plan, create := objectFrom(req.Plan.Raw), r.createNew
	if r.isAdopted() {
		create = r.adopt
	}
	item, err := create(ctx, plan)
	if report(&resp.Diagnostics, r.cannot("create", plan), err) {
		return
	}
	// The resource exists now, so the state must have it even if the rest fails.
	assign(&resp.State.Raw, withOutputs(plan, item))
	// A copy starts with labels of its source.
	calls := r.labelCalls(api.Object{"labels": r.managedLabels(plan, item)}, plan, item)
	calls = append(calls, r.secretCalls(objectFrom(req.Config.Raw), item)...)
	if err = r.cluster.send(ctx, calls...); err == nil {
		item, err = r.awaitReady(ctx, item)
	}
	if !report(&resp.Diagnostics, r.cannot("finish creating", plan), err) {
		assign(&resp.State.Raw, withOutputs(plan, item))
	}
}

// createNew refuses a name that is taken. For most kinds, the API would return an existing
// resource with the same spec, and a later destroy would then delete what someone else created.
func (r managed) createNew(ctx context.Context, plan api.Object) (api.Object, error) {
	create := r.createCall(plan)
	response, err := r.cluster.dryRun(ctx, create)
	if api.HasReason(err, "name-in-use") {
		return nil, fmt.Errorf("%w\nTo manage the existing %s, import it", err, r.noun)
	}
	if err != nil {
		return nil, err
	}
	id := r.itemIn(response).Text("id")
	if _, isTaken := r.cluster.created.LoadOrStore(r.noun+"/"+id, true); isTaken {
		return nil, fmt.Errorf("the configuration defines %s %q more than once", r.noun, id)
	}
	existing, err := r.find(ctx, api.Object{"id": id})
	if err != nil {
		return nil, err
	}
	if existing != nil {
		return nil, fmt.Errorf("%s %q already exists; import it, or use another name", r.noun, id)
	}
	response, err = r.cluster.call(ctx, create.method, create.request)
	if api.IsUnanswered(err) {
		return nil, fmt.Errorf("%w\n%s %q may have been created; if so, import it", err, r.noun, id)
	}
	if err != nil {
		return nil, err
	}
	return r.itemIn(response), nil
}

func (r managed) adopt(ctx context.Context, plan api.Object) (api.Object, error) {
	item, err := r.get(ctx, plan.Text("name"))
	if err != nil {
		return nil, err
	}
	return item, r.updateSpec(ctx, withOutputs(nil, item), plan)
}

func (k *kind) createCall(plan api.Object) call {
	method := "Create" + k.message
	request := api.Object{"name": plan["name"], "labels": plan["labels"]}
	if tenant := plan.Text("tenant"); tenant != "" {
		request["tenant"] = tenant
	}
	// The requests for snapshots have the spec's fields at the top level.
	if k.hasFreeFormSpec() || !api.Accepts(method, "spec") {
		return call{method, request.With(k.specIn(plan))}
	}
	request["spec"] = k.specIn(plan)
	if k.create != nil {
		return k.create(request)
	}
	return call{method, request}
}
