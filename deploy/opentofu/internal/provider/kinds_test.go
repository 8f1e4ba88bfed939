package provider

import (
	"testing"

	"keelson.io/terraform-provider-keelson/internal/api"
)

func TestEverySpecFieldIsUpdatableOrImmutable(t *testing.T) {
	for _, k := range kinds {
		for _, field := range k.specFields() {
			isUpdatable := k.update != nil || api.Accepts("Update"+k.message, "update_mask")
			if k == volumes {
				changed := api.Object{field.TextName(): true}
				isUpdatable = len(k.update(edit{versions: versions{config: changed, wanted: changed}})) > 0
			}
			if !isUpdatable && !api.IsImmutable(field) && !api.IsCreateOnly(field) {
				t.Errorf("no method changes %s", field.FullName())
			}
		}
	}
}

func TestSpecFieldsAvoidReservedNames(t *testing.T) {
	reserved := []string{"id", "uid", "name", "tenant", "labels", "status", "count", "provider"}
	for _, k := range kinds {
		for _, name := range reserved {
			if api.FieldOf(k.specMessage(), name) != nil {
				t.Errorf("the spec of %s has a field %s", k.message, name)
			}
		}
	}
}
