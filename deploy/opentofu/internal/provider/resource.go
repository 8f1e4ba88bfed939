// The generic resource: its schema, refresh and import.

package provider

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"google.golang.org/grpc/codes"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// managed is the resource type of a kind.
type managed struct{ service }

var _ interface {
	resource.ResourceWithImportState
	resource.ResourceWithModifyPlan
	resource.ResourceWithValidateConfig
} = managed{}

func (r managed) Metadata(
	_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse,
) {
	resp.TypeName = req.ProviderTypeName + "_" + snakeCase(r.message)
}

func (r managed) Schema(
	_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse,
) {
	all := r.outputs()
	maps.Copy(all, arguments(r.specFields()))
	maps.Copy(all, r.secretArguments())
	all["name"] = schema.StringAttribute{Required: true, Description: all["name"].GetDescription()}
	all["labels"] = attribute(labelsType, "Labels.", true)
	if api.Accepts("Create"+r.message, "tenant") {
		all["tenant"] = attribute(types.StringType, "The owner (default: the token's).", true)
	}
	resp.Schema = schema.Schema{Description: api.Comment(api.Message(r.message)), Attributes: all}
}

func (r managed) ValidateConfig(
	_ context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse,
) {
	config := objectFrom(req.Config.Raw)
	if strings.Contains(config.Text("name"), "/") {
		resp.Diagnostics.AddAttributeError(path.Root("name"), "Invalid name",
			"A name has no slash. Set the tenant or node with its own argument.")
	}
	for name, value := range r.specIn(config) {
		if hasUnknown(value) {
			continue
		}
		if _, err := api.Encode(r.specMessage(), api.Object{name: value}); err != nil {
			resp.Diagnostics.AddAttributeError(path.Root(name), "Invalid value", err.Error())
		}
	}
}

func (r managed) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state := objectFrom(req.State.Raw)
	item, err := r.find(ctx, state)
	if report(&resp.Diagnostics, r.cannot("read", state), err) {
		return
	}
	if item == nil {
		resp.State.RemoveResource(ctx)
		return
	}
	wanted, err := r.normalize(ctx, state, item)
	switch {
	case api.HasCode(err, codes.InvalidArgument, codes.FailedPrecondition, codes.NotFound):
		// For example, a pool has lost a disk. That must not block plans for other resources.
		resp.Diagnostics.AddWarning(r.cannot("detect drift of", state), err.Error())
	case report(&resp.Diagnostics, r.cannot("read", state), err):
		return
	default:
		state = state.With(withDrift(r.specFields(), state, wanted, item))
	}
	if labels := r.managedLabels(state, item); !same(labels, state.Object("labels")) {
		state["labels"] = labels
	}
	assign(&resp.State.Raw, withOutputs(state, item))
}

func (r managed) ImportState(
	ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse,
) {
	item, err := r.require(ctx, api.Object{"id": req.ID})
	if report(&resp.Diagnostics, r.cannot("import", api.Object{"id": req.ID}), err) {
		return
	}
	state := api.Object{"name": item["name"]}
	// Destroying a node resets what its state has, so that must come from the configuration.
	if !r.isAdopted() {
		state = withoutFirmwareDisk(state.With(r.specIn(item)))
		state["labels"] = r.managedLabels(nil, item)
	}
	assign(&resp.State.Raw, withOutputs(state, item))
	resp.Diagnostics.Append(resp.Private.SetKey(ctx, importedKey, []byte("true"))...)
}

// withOutputs copies a plan or state, with the attributes that the cluster sets.
func withOutputs(state, item api.Object) api.Object {
	result := state.With(api.Object{"id": item["id"], "uid": item["uid"], "status": item["status"]})
	if _, isKnown := state["tenant"].(string); !isKnown {
		result["tenant"] = item["tenant"]
	}
	return result
}

// cannot returns the summary of a diagnostic.
func (k *kind) cannot(verb string, state api.Object) string {
	name := cmp.Or(state.Text("id"), state.Text("name"))
	return fmt.Sprintf("Cannot %s %s %q", verb, k.noun, name)
}
