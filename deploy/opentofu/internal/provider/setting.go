package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// setting is the resource type of one cluster setting.
type setting struct{ cluster *cluster }

var _ interface {
	resource.ResourceWithImportState
	resource.ResourceWithModifyPlan
} = setting{}

func (setting) Metadata(
	_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse,
) {
	resp.TypeName = req.ProviderTypeName + "_setting"
}

func (setting) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema.Description = "A cluster setting. Destroying it restores the default."
	resp.Schema.Attributes = attributes{
		"name": schema.StringAttribute{
			Required:      true,
			Description:   `A name such as "replication.heal-after".`,
			PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()},
		},
		"value": schema.StringAttribute{Required: true, Description: `A value such as "1h30m".`},
	}
}

func (s setting) ModifyPlan(
	ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse,
) {
	prior, plan := objectFrom(req.State.Raw), objectFrom(req.Plan.Raw)
	if plan == nil || hasUnknown(plan) || same(prior, plan) || s.cluster.client == nil {
		return
	}
	wanted, err := s.send(ctx, "CheckSettings", plan)
	if !report(&resp.Diagnostics, "Invalid setting", err) && same(wanted, prior) {
		resp.Plan.Raw = req.State.Raw
	}
}

func (s setting) Create(
	ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse,
) {
	if s.set(ctx, &resp.Diagnostics, objectFrom(req.Plan.Raw)) {
		resp.State.Raw = req.Plan.Raw
	}
}

func (s setting) Update(
	ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse,
) {
	if s.set(ctx, &resp.Diagnostics, objectFrom(req.Plan.Raw)) {
		resp.State.Raw = req.Plan.Raw
	}
}

func (s setting) Delete(
	ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse,
) {
	s.set(ctx, &resp.Diagnostics, objectFrom(req.State.Raw).With(api.Object{"value": ""}))
}

func (s setting) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state := objectFrom(req.State.Raw)
	summary := fmt.Sprintf("Cannot read setting %q", state["name"])
	wanted, err := s.send(ctx, "CheckSettings", state)
	if report(&resp.Diagnostics, summary, err) {
		return
	}
	response, err := s.cluster.call(ctx, "GetSettings", nil)
	if report(&resp.Diagnostics, summary, err) {
		return
	}
	stored := named(response["settings"], state["name"])
	if state["value"] == nil || stored["value"] != wanted["value"] {
		assign(&resp.State.Raw, stored)
	}
}

func (setting) ImportState(
	_ context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse,
) {
	assign(&resp.State.Raw, api.Object{"name": req.ID})
}

// set returns whether the setting has the value now.
func (s setting) set(ctx context.Context, diagnostics *diag.Diagnostics, plan api.Object) bool {
	_, err := s.send(ctx, "UpdateSettings", plan)
	summary := fmt.Sprintf("Cannot change setting %q", plan["name"])
	return api.HasReason(err, "already-applied") || !report(diagnostics, summary, err)
}

// send passes a setting to a method, and returns it with the normalized value.
func (s setting) send(ctx context.Context, method string, state api.Object) (api.Object, error) {
	values := api.Object{state.Text("name"): state.Text("value")}
	response, err := s.cluster.call(ctx, method, api.Object{"values": values})
	return state.With(api.Object{"value": named(response["settings"], state["name"])["value"]}), err
}
