package provider

import (
	"regexp"

	"keelson.io/terraform-provider-keelson/internal/api"
)

var systemLabel = regexp.MustCompile(`^([^/]+\.)?keelson\.io/`)

// managedLabels returns the item's labels that the provider may remove. Keelson's own labels and
// those of nodes count only if the state has them.
func (k *kind) managedLabels(state, item api.Object) api.Object {
	labels := api.Object{}
	for key, value := range item.Object("labels") {
		isForeign := k.isAdopted() || systemLabel.MatchString(key)
		if !isForeign || state.Object("labels")[key] != nil {
			labels[key] = value
		}
	}
	return labels
}

// labelCalls changes only the labels that differ between a state and a plan.
func (k *kind) labelCalls(prior, plan, item api.Object) []call {
	before, after := prior.Object("labels"), plan.Object("labels")
	if same(before, after) {
		return nil
	}
	set, remove := api.Object{}, []any{}
	for key := range before.With(after) {
		switch after[key] {
		case before[key]:
		case nil:
			remove = append(remove, key)
		default:
			set[key] = after[key]
		}
	}
	request := api.Object{"kind": k.noun, "set_labels": set, "remove_labels": remove}
	return []call{{"UpdateLabels", requestFor(item, request)}}
}
