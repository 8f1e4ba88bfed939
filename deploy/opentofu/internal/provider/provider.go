// Package provider implements one generic resource and two data sources, and instantiates them for
// each entry in kinds.go.
//
// The state holds a spec as the user wrote it. To compare it with the stored spec, the provider
// has the coordinator normalize it (CheckSpec), so it needs no copy of the defaults and spellings.
package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"keelson.io/terraform-provider-keelson/internal/api"
)

const defaultTimeout = "30m"

// cluster is the provider, and the connection that its resources share.
type cluster struct {
	// Nil while the provider block has unknown values.
	client  *api.Client
	timeout time.Duration
	// The IDs that this run has created.
	created sync.Map
	// The names, without tenant or node, whose creation or change this run has planned so far.
	planned   sync.Map
	rehearsal rehearsal
}

// call is an API request that has not been sent yet.
type call struct {
	method  string
	request api.Object
}

// New returns an unconfigured provider.
func New() provider.Provider {
	return &cluster{}
}

func (c *cluster) Metadata(
	_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse,
) {
	resp.TypeName = "keelson"
}

func (c *cluster) Schema(
	_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse,
) {
	resp.Schema.Description = "Omitted arguments come from the CLI's variables and context file."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"servers": schema.ListAttribute{
			ElementType: types.StringType,
			Optional:    true,
			Description: "Coordinators as host:port (KEELSON_SERVER).",
		},
		"ca_certificate": schema.StringAttribute{
			Optional:    true,
			Description: "The cluster's CA certificate as PEM text (the file KEELSON_CA).",
		},
		"token": schema.StringAttribute{
			Optional:    true,
			Sensitive:   true,
			Description: "A user token (KEELSON_TOKEN).",
		},
		"context": schema.StringAttribute{
			Optional:    true,
			Description: "A context in the CLI's context file (default: the current one).",
		},
		"timeout": schema.StringAttribute{
			Optional:    true,
			Description: "How long to wait for each resource (default: " + defaultTimeout + ").",
		},
	}
}

func (c *cluster) Configure(
	_ context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse,
) {
	// Falling back to the environment for an unknown value could reach another cluster.
	if req.Config.Raw.IsFullyKnown() {
		err := c.configure(objectFrom(req.Config.Raw))
		report(&resp.Diagnostics, "Invalid Keelson provider configuration", err)
	}
}

func (c *cluster) configure(config api.Object) (err error) {
	timeout := cmp.Or(config.Text("timeout"), defaultTimeout)
	if c.timeout, err = time.ParseDuration(timeout); err != nil || c.timeout <= 0 {
		return fmt.Errorf("timeout: %q is not a duration such as 90s or 2h", timeout)
	}
	given := api.Target{Authority: config.Text("ca_certificate"), Token: config.Text("token")}
	for _, server := range api.AsList(config["servers"]) {
		given.Servers = append(given.Servers, fmt.Sprint(server))
	}
	target, err := api.ResolveTarget(given, config.Text("context"))
	if err != nil {
		return err
	}
	c.client, err = api.NewClient(target)
	return err
}

func (c *cluster) Resources(context.Context) []func() resource.Resource {
	all := []func() resource.Resource{func() resource.Resource { return setting{c} }}
	for _, k := range kinds {
		all = append(all, func() resource.Resource { return managed{service{k, c}} })
	}
	return all
}

func (c *cluster) DataSources(context.Context) (all []func() datasource.DataSource) {
	for _, k := range kinds {
		all = append(all,
			func() datasource.DataSource { return lookup{service{k, c}} },
			func() datasource.DataSource { return listing{service{k, c}} })
	}
	return all
}

func (c *cluster) call(ctx context.Context, method string, request api.Object) (api.Object, error) {
	if c.client == nil {
		return nil, errors.New("the provider block has values that are not known until apply; " +
			"apply their sources first with -target")
	}
	return c.client.Call(ctx, method, request)
}

// send makes the calls in order, and stops at the first failure.
func (c *cluster) send(ctx context.Context, calls ...call) error {
	for _, one := range calls {
		if _, err := c.call(ctx, one.method, one.request); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) dryRun(ctx context.Context, one call) (api.Object, error) {
	return c.call(ctx, one.method, one.request.With(api.Object{"dry_run": true}))
}

// report adds an error to the diagnostics, and returns whether there was one.
func report(diagnostics *diag.Diagnostics, summary string, err error) bool {
	if err != nil {
		diagnostics.AddError(summary, err.Error())
	}
	return err != nil
}
