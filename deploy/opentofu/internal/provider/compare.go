// Compares specs. "Written" ones come from a configuration or state, and can omit fields.
// "Stored" and "wanted" ones are normalized.

package provider

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// same is deep equality, except that the API does not distinguish false from unset.
func same(a, b any) bool {
	switch a := a.(type) {
	case []any:
		other, isList := b.([]any)
		return isList && slices.EqualFunc(a, other, same)
	case api.Object:
		other, isObject := b.(api.Object)
		for name := range a.With(other) {
			if !same(a[name], other[name]) {
				return false
			}
		}
		return isObject
	}
	return a == b || (a == nil && b == false) || (a == false && b == nil)
}

// isKeyed reports whether the items of a list are identified by name, as disks are.
func isKeyed(field api.Field) bool {
	return field.IsList() && api.IsObject(field) && api.FieldOf(field.Message(), "name") != nil
}

// named returns the item of a keyed list, or nil.
func named(list any, name any) api.Object {
	for _, item := range api.AsList(list) {
		if object := api.AsObject(item); object["name"] == name {
			return object
		}
	}
	return nil
}

// withSticky copies a written spec, with the stored values of the sticky fields that it omits.
func withSticky(fields []api.Field, written, stored api.Object) api.Object {
	result := api.Object{}
	for _, field := range fields {
		name := field.TextName()
		result[name] = stickyValue(field, written[name], stored[name])
	}
	return result
}

func stickyValue(field api.Field, written, stored any) any {
	isOmitted := written == nil || written == json.Number("0") || written == "0" ||
		(written == "" && api.IsImmutable(field))
	switch {
	case api.IsCreateOnly(field), isOmitted && api.IsSticky(field):
		return stored
	// The API requires a quota, which may be empty.
	case written == nil && field.FullName() == "keelson.v1.TenantSpec.quota":
		return api.Object{}
	case written == nil && stored != nil && api.IsClearedByEmpty(field):
		return ""
	case written == nil || !api.IsObject(field):
		return written
	case !field.IsList():
		return withSticky(api.Fields(field.Message()), api.AsObject(written), api.AsObject(stored))
	case !isKeyed(field):
		return written
	}
	items := []any{}
	for _, value := range api.AsList(written) {
		item := api.AsObject(value)
		before := named(stored, item["name"])
		items = append(items, withSticky(api.Fields(field.Message()), item, before))
	}
	return items
}

// withDrift copies a written spec, with the stored value wherever that is not the wanted one.
func withDrift(fields []api.Field, written, wanted, stored api.Object) api.Object {
	result := api.Object{}
	for _, field := range fields {
		name := field.TextName()
		result[name] = driftedValue(field, written[name], wanted[name], stored[name])
	}
	return result
}

func driftedValue(field api.Field, written, wanted, stored any) any {
	switch {
	case same(wanted, stored), api.IsCreateOnly(field):
		return written
	case wanted == nil || stored == nil || !api.IsObject(field):
		return stored
	case !field.IsList():
		fields := api.Fields(field.Message())
		return withDrift(fields, api.AsObject(written), api.AsObject(wanted), api.AsObject(stored))
	case !isKeyed(field):
		return stored
	}
	items := []any{}
	for _, value := range api.AsList(stored) {
		item := api.AsObject(value)
		own, normalized := named(written, item["name"]), named(wanted, item["name"])
		// An item that normalization adds, such as a firmware disk, stays implicit.
		if own != nil || !same(normalized, item) {
			items = append(items, withDrift(api.Fields(field.Message()), own, normalized, item))
		}
	}
	return items
}

// versions are the forms of a spec, or of a message within it, that a plan compares.
type versions struct {
	// Written.
	prior, config api.Object
	// Normalized.
	stored, wanted api.Object
}

func (v versions) field(name string) versions {
	return v.each(func(object api.Object) api.Object { return object.Object(name) })
}

func (v versions) item(list string, name any) versions {
	return v.each(func(object api.Object) api.Object { return named(object[list], name) })
}

func (v versions) each(pick func(api.Object) api.Object) versions {
	return versions{pick(v.prior), pick(v.config), pick(v.stored), pick(v.wanted)}
}

// isChanged reports whether a field differs from the state, and does so in its meaning.
func (v versions) isChanged(name string) bool {
	return !reflect.DeepEqual(v.prior[name], v.config[name]) &&
		!same(v.stored[name], v.wanted[name])
}

// changedPaths returns the paths for an update mask. Lists and maps change as a whole.
func (v versions) changedPaths(fields []api.Field) (paths []string) {
	for _, field := range fields {
		name := field.TextName()
		isDropped := hasWeakReference(field) && !same(v.stored[name], v.wanted[name])
		if !(v.isChanged(name) || isDropped) || api.IsCreateOnly(field) {
			continue
		}
		nested := v.field(name)
		if !api.IsObject(field) || nested.stored == nil || nested.wanted == nil {
			paths = append(paths, field.JSONName())
			continue
		}
		for _, path := range nested.changedPaths(api.Fields(field.Message())) {
			paths = append(paths, field.JSONName()+"."+path)
		}
	}
	return paths
}

// conflict is a change to an immutable field.
type conflict struct {
	path   string
	stored any
}

func (v versions) conflicts(fields []api.Field, prefix string) (found []conflict) {
	if v.stored == nil || v.wanted == nil {
		return nil
	}
	for _, field := range fields {
		name := field.TextName()
		switch path := prefix + name; {
		case !v.isChanged(name):
		case api.IsImmutable(field):
			found = append(found, conflict{path, v.stored[name]})
		case isKeyed(field):
			for i, item := range v.config.Objects(name) {
				nested, at := v.item(name, item["name"]), fmt.Sprintf("%s[%d].", path, i)
				found = append(found, nested.conflicts(api.Fields(field.Message()), at)...)
			}
		case api.IsObject(field):
			found = append(found, v.field(name).conflicts(api.Fields(field.Message()), path+".")...)
		}
	}
	return found
}
