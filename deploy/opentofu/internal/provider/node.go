// Nodes are enrolled and deleted with the CLI. The provider only configures them.

package provider

import (
	"context"

	"keelson.io/terraform-provider-keelson/internal/api"
)

func updateNode(change edit) []call {
	fields := api.Object{}
	for name, value := range change.patch {
		if change.isChanged(name) && name != "taints" {
			fields[name] = value
		}
	}
	if change.isChanged("taints") {
		keys := []any{}
		for _, taint := range change.stored.Objects("taints") {
			keys = append(keys, taint["key"])
		}
		fields["remove_taints"], fields["set_taints"] = keys, change.patch["taints"]
	}
	return []call{{"UpdateNode", change.request(fields)}}
}

// releaseNode removes the labels, taints and profile that the state has.
func (s service) releaseNode(ctx context.Context, state api.Object) error {
	reset := api.Object{}
	for name, empty := range (api.Object{"profile": "", "taints": []any{}}) {
		if state[name] != nil {
			reset[name] = empty
		}
	}
	if err := s.updateSpec(ctx, state, reset); err != nil {
		return err
	}
	return s.cluster.send(ctx, s.labelCalls(state, nil, state)...)
}
