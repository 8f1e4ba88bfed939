// Chooses the value that a plan shows for an argument. Terraform accepts the configured value or
// the prior one, and any value for an omitted field.

package provider

import (
	"fmt"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// importedKey marks an imported resource in its private state.
const importedKey = "imported"

// planned returns the planned value of an argument. The apply plans again with all values known,
// and must then arrive at the same known parts. So a list or object keeps its prior spelling only
// in an imported resource, where that makes the first plan empty.
func (v versions) planned(field api.Field, isImported bool) (any, error) {
	name := field.TextName()
	config, prior := v.config[name], v.prior[name]
	isScalar := !api.IsObject(field) && !field.IsList() && !field.IsMap()
	keepsPrior := prior != nil && !v.isChanged(name) && (isScalar || isImported)

	switch {
	case hasUnknown(config) && keepsPrior && isRespelled(config, prior):
		return nil, fmt.Errorf("a part of %s is not known until apply, and the rest differs from "+
			"the imported state.\n\nApply the source of the unknown value first, with -target.", name)
	case hasUnknown(config):
		return withOpenOmissions(field, config, prior), nil
	case keepsPrior:
		return prior, nil
	}
	return v.withKeptOmissions(field), nil
}

// isRespelled reports whether a known part of a configured value differs from the prior one. A list
// of another length does not count, because it changes whatever its unknown values are.
func isRespelled(config, prior any) bool {
	switch config := config.(type) {
	case nil, unknown:
	case api.Object:
		for name, value := range config {
			if isRespelled(value, api.AsObject(prior)[name]) {
				return true
			}
		}
	case []any:
		before := api.AsList(prior)
		for i, item := range config {
			if len(before) == len(config) && isRespelled(item, before[i]) {
				return true
			}
		}
	default:
		return config != prior
	}
	return false
}

// withKeptOmissions returns the configured value, with the prior values of the omitted fields that
// do not change. Otherwise the plan would show them as removed.
func (v versions) withKeptOmissions(field api.Field) any {
	name := field.TextName()
	descend := func(nested versions) api.Object {
		result := api.Object{}
		for _, inner := range api.Fields(field.Message()) {
			result[inner.TextName()] = nested.withKeptOmissions(inner)
		}
		return result
	}
	switch config := v.config[name]; {
	case config == nil && !v.isChanged(name):
		return v.prior[name]
	case config != nil && api.IsObject(field) && !field.IsList():
		return descend(v.field(name))
	case config != nil && isKeyed(field):
		items := []any{}
		for _, item := range v.config.Objects(name) {
			nested := v.item(name, item["name"])
			nested.config = item
			items = append(items, descend(nested))
		}
		return items
	default:
		return config
	}
}

// withOpenOmissions marks omitted fields as unknown if the final plan could keep a prior value.
func withOpenOmissions(field api.Field, config, prior any) any {
	if config == nil && prior != nil {
		return unknown{}
	}
	if !api.IsObject(field) {
		return config
	}
	switch config := config.(type) {
	case []any:
		items := make([]any, len(config))
		for i, item := range config {
			var before any
			if list := api.AsList(prior); isKeyed(field) {
				before = named(prior, api.AsObject(item)["name"])
			} else if i < len(list) {
				before = list[i]
			}
			items[i] = withOpenOmissions(field, item, before)
		}
		return items
	case api.Object:
		result := api.Object{}
		for _, inner := range api.Fields(field.Message()) {
			name := inner.TextName()
			result[name] = withOpenOmissions(inner, config[name], api.AsObject(prior)[name])
		}
		return result
	}
	return config
}
