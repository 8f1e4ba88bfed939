package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// lookup is the data source for one resource, such as keelson_volume.
type lookup struct{ service }

func (d lookup) Metadata(
	_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse,
) {
	resp.TypeName = req.ProviderTypeName + "_" + snakeCase(d.message)
}

func (d lookup) Schema(
	_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse,
) {
	all := map[string]schema.Attribute{}
	for name, output := range d.outputs() {
		all[name] = output
	}
	all["name"] = schema.StringAttribute{Required: true, Description: "A short or qualified name."}
	resp.Schema = schema.Schema{Description: api.Comment(api.Message(d.message)), Attributes: all}
}

func (d lookup) Read(
	ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse,
) {
	config := objectFrom(req.Config.Raw)
	item, err := d.get(ctx, config.Text("name"))
	if !report(&resp.Diagnostics, d.cannot("read", config), err) {
		assign(&resp.State.Raw, item.With(api.Object{"name": config["name"]}))
	}
}

// listing is the data source for a filtered list, such as keelson_volumes.
type listing struct{ service }

func (d listing) Metadata(
	_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse,
) {
	resp.TypeName = req.ProviderTypeName + "_" + snakeCase(d.plural())
}

func (d listing) Schema(
	_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse,
) {
	item := types.ObjectType{AttrTypes: map[string]attr.Type{}}
	for name, output := range d.outputs() {
		item.AttrTypes[name] = output.GetType()
	}
	resp.Schema.Attributes = map[string]schema.Attribute{
		"label_selector": schema.StringAttribute{
			Optional:    true,
			Description: `A label selector such as "tier=web".`,
		},
		"where": schema.ListAttribute{
			ElementType: types.StringType,
			Optional:    true,
			Description: `Conditions such as "meta.tenant=shop", all of which must match.`,
		},
		"items": schema.ListAttribute{
			ElementType: item,
			Computed:    true,
			Description: "The matching resources in order of name.",
		},
	}
}

func (d listing) Read(
	ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse,
) {
	config := objectFrom(req.Config.Raw)
	request := api.Object{"label_selector": config["label_selector"], "where": config["where"]}
	items := []any{}
	for request["page_token"] != "" {
		page, err := d.cluster.call(ctx, "List"+d.plural(), request)
		if report(&resp.Diagnostics, "Cannot list "+d.noun+" resources", err) {
			return
		}
		for _, message := range page.Objects(snakeCase(d.plural())) {
			items = append(items, d.itemFrom(message))
		}
		request["page_token"] = page.Text("next_page_token")
	}
	assign(&resp.State.Raw, config.With(api.Object{"items": items}))
}
