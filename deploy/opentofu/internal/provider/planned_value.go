// Chooses the value that a plan shows for an argument. Terraform accepts the configured value or
// the prior one, and any value for an omitted field.

package provider

import "keelson.io/terraform-provider-keelson/internal/api"

// planned returns the planned value of an argument. It is the prior value if the configuration
// means the same, which makes the plan after an import empty.
func (v versions) planned(field api.Field) any {
	name := field.TextName()
	if hasUnknown(v.config[name]) {
		return withOpenOmissions(field, v.config[name], v.prior[name])
	}
	if v.prior[name] != nil && !v.isChanged(name) {
		return v.prior[name]
	}
	return v.withKeptOmissions(field)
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
