package provider

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"google.golang.org/grpc/codes"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// How long to repeat an update that collides with other writers.
const conflictPeriod = 30 * time.Second

// edit is a change to a spec. Its stored version is the whole item.
type edit struct {
	versions
	// The configured spec with the stored values of omitted sticky fields.
	patch api.Object
	mask  []string
}

func (r managed) Update(
	ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse,
) {
	prior, plan := objectFrom(req.State.Raw), objectFrom(req.Plan.Raw)
	summary := r.cannot("change", prior)
	calls := r.labelCalls(prior, plan, prior)
	read := r.require
	if plan[secretsVersion] != prior[secretsVersion] {
		calls = append(calls, r.secretCalls(objectFrom(req.Config.Raw), prior)...)
		read = r.awaitReady
	}
	if r.mayDiffer(prior, plan) {
		if report(&resp.Diagnostics, summary, r.updateSpec(ctx, prior, plan)) {
			return
		}
		read = r.awaitReady
	}
	if report(&resp.Diagnostics, summary, r.cluster.send(ctx, calls...)) {
		return
	}
	assign(&resp.State.Raw, withOutputs(plan, prior))
	item, err := read(ctx, prior)
	if report(&resp.Diagnostics, r.cannot("finish changing", prior), err) {
		return
	}
	assign(&resp.State.Raw, withOutputs(plan, item))
	for _, condition := range item.Object("status").Objects("conditions") {
		if condition["type"] == "RestartRequired" && condition["status"] == "true" {
			resp.Diagnostics.AddWarning("The change takes effect after a restart",
				condition.Text("message")+"\nkeelson vm restart "+item.Text("id"))
		}
	}
}

// mayDiffer reports whether a configuration needs to be compared with the stored spec.
func (k *kind) mayDiffer(prior, config api.Object) bool {
	return !reflect.DeepEqual(k.specIn(prior), k.specIn(config)) ||
		slices.ContainsFunc(k.specFields(), hasWeakReference)
}

func (s service) updateSpec(ctx context.Context, prior, plan api.Object) (err error) {
	for range api.Attempts(ctx, conflictPeriod) {
		var change edit
		if change, err = s.compare(ctx, prior, plan); err != nil {
			break
		}
		if err = s.cluster.send(ctx, s.specCalls(change)...); !api.HasCode(err, codes.Aborted) {
			break
		}
	}
	return err
}

// compare reads the item and normalizes the configuration. Unknown values count as unchanged.
func (s service) compare(ctx context.Context, prior, config api.Object) (edit, error) {
	item, err := s.require(ctx, prior)
	if err != nil {
		return edit{}, err
	}
	known := knownPart(s.specFields(), config, item)
	wanted, err := s.normalize(ctx, known, item)
	all := versions{prior: prior, config: config, stored: item, wanted: wanted}
	return edit{all, withSticky(s.specFields(), known, item), all.changedPaths(s.specFields())}, err
}

func (k *kind) specCalls(change edit) []call {
	switch {
	case len(change.mask) == 0:
		return nil
	case k.update != nil:
		return k.update(change)
	case k.hasFreeFormSpec():
		return []call{{"Update" + k.message, change.request(change.patch)}}
	}
	return []call{change.maskedCall("Update" + k.message)}
}

func (e edit) maskedCall(method string) call {
	fields := api.Object{"update_mask": strings.Join(e.mask, ","), "spec_patch": e.patch}
	return call{method, e.request(fields)}
}

// request fails with ABORTED if the spec has changed since it was read.
func (e edit) request(fields api.Object) api.Object {
	generation := api.Object{"expected_generation": e.stored.Object("meta")["generation"]}
	return requestFor(e.stored, fields.With(generation))
}
