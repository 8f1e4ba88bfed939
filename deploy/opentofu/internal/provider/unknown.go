// Plans with values that are not known until apply.

package provider

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// refuseUnknown fails a plan if an unknown value decides between an update and a loss of data. A
// replacement could delete it for nothing, and an update could fail after its sources have changed.
func (k *kind) refuseUnknown(prior, config api.Object) error {
	var paths []string
	// Replacing a tenant's networks for nothing would fail while its VMs use them.
	if hasUnknown(config["tenant"]) {
		paths = append(paths, "tenant")
	}

	// An image from a volume or an upload may be the only copy of its content.
	isOnlyCopy := k.message == "Image" && prior.Text("url")+prior.Text("catalog") == ""
	if k.holds != "" || isOnlyCopy {
		switch {
		case hasUnknown(config["name"]):
			paths = append(paths, "name")
		case config["name"] != prior["name"]:
			// The configuration asks for a replacement, whatever the other values are.
			return nil
		case config["tenant"] == prior["tenant"]:
			paths = unknownImmutables(k.specFields(), config, "")
		}
	}

	if len(paths) == 0 {
		return nil
	}
	return fmt.Errorf("%s is not known until apply, and cannot be changed in place.\n\n"+
		"Use a known value, such as the name argument of a resource, apply its source first "+
		`with -target, or list it in ignore_changes. To replace the %s, run "tofu taint" first.`,
		strings.Join(paths, ", "), k.noun)
}

// unknownImmutables returns the paths of unknown values that are, or contain, immutable fields.
func unknownImmutables(fields []api.Field, config api.Object, prefix string) (paths []string) {
	for _, field := range fields {
		value, path := config[field.TextName()], prefix+field.TextName()
		switch {
		case !hasUnknown(value) || !contains(field, api.IsImmutable):
		case api.IsImmutable(field), value == unknown{}, slices.Contains(api.AsList(value), any(unknown{})):
			paths = append(paths, path)
		case field.IsList():
			for i, item := range config.Objects(field.TextName()) {
				at := fmt.Sprintf("%s[%d].", path, i)
				paths = append(paths, unknownImmutables(api.Fields(field.Message()), item, at)...)
			}
		default:
			nested := api.Fields(field.Message())
			paths = append(paths, unknownImmutables(nested, api.AsObject(value), path+".")...)
		}
	}
	return paths
}

// knownPart copies a written spec with the stored values in place of unknown ones, so that its
// other changes can be checked.
func knownPart(fields []api.Field, written, stored api.Object) api.Object {
	result := api.Object{}
	for _, field := range fields {
		name := field.TextName()
		switch value := written[name]; {
		case !hasUnknown(value):
			result[name] = value
		case api.IsObject(field) && written.Object(name) != nil && stored[name] != nil:
			result[name] = knownPart(api.Fields(field.Message()), written.Object(name), stored.Object(name))
		case isKeyed(field) && api.AsList(value) != nil:
			result[name] = knownItems(field, api.AsList(value), stored[name])
		default:
			result[name] = stored[name]
		}
	}
	return result
}

// knownItems leaves out the new items that have unknown values.
func knownItems(field api.Field, written []any, stored any) []any {
	items := []any{}
	for _, value := range written {
		item := api.AsObject(value)
		if before := named(stored, item["name"]); before != nil || !hasUnknown(value) {
			items = append(items, knownPart(api.Fields(field.Message()), item, before))
		}
	}
	return items
}

// plannedStatus is the status after an update. Only addresses are known, so that an unrelated
// change does not replace the resources that depend on them.
func (k *kind) plannedStatus(prior, plan api.Object) any {
	if k.addressedBy == "" || !reflect.DeepEqual(prior[k.addressedBy], plan[k.addressedBy]) {
		return unknown{}
	}
	return onlyAddresses(k.field("status"), prior.Object("status"))
}

var addressFields = []string{"address", "exit_address", "ip_addresses", "mac_address", "name"}

func onlyAddresses(parent api.Field, status api.Object) api.Object {
	result := api.Object{}
	for _, field := range api.Fields(parent.Message()) {
		name := field.TextName()
		// An update may assign an address that is still missing.
		isAssigned := status.Text(name) != "" || len(api.AsList(status[name])) > 0

		switch {
		case isAssigned && name == "interfaces":
			items := []any{}
			for _, item := range status.Objects(name) {
				items = append(items, onlyAddresses(field, item))
			}
			result[name] = items
		case isAssigned && slices.Contains(addressFields, name):
			result[name] = status[name]
		default:
			result[name] = unknown{}
		}
	}
	return result
}
