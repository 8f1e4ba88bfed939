// Converts between Terraform's typed values and those of an api.Object.

package provider

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// unknown is a value that is "known after apply".
type unknown struct{}

// The precision of Terraform's numbers. With another, 0.1 would not equal the configured 0.1.
const numberBits = 512

func hasUnknown(value any) bool {
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, hasUnknown)
	case api.Object:
		return hasUnknown(slices.Collect(maps.Values(value)))
	}
	return value == unknown{}
}

func objectFrom(value tftypes.Value) api.Object {
	return api.AsObject(fromTerraform(value))
}

func fromTerraform(value tftypes.Value) any {
	switch typ := value.Type(); {
	case !value.IsKnown():
		return unknown{}
	case value.IsNull():
		return nil
	case typ.Is(tftypes.Bool):
		return *as[bool](value)
	case typ.Is(tftypes.String):
		return *as[string](value)
	case typ.Is(tftypes.Number):
		return json.Number(as[big.Float](value).Text('f', -1))
	case typ.Is(tftypes.List{}):
		items := []any{}
		for _, item := range *as[[]tftypes.Value](value) {
			items = append(items, fromTerraform(item))
		}
		return items
	}
	object := api.Object{}
	for name, field := range *as[map[string]tftypes.Value](value) {
		object[name] = fromTerraform(field)
	}
	return object
}

func as[T any](value tftypes.Value) *T {
	result := new(T)
	if err := value.As(result); err != nil {
		panic(err)
	}
	return result
}

// toTerraform drops the fields that the type lacks, and makes missing ones null.
func toTerraform(typ tftypes.Type, value any) tftypes.Value {
	switch value := value.(type) {
	case unknown:
		return tftypes.NewValue(typ, tftypes.UnknownValue)
	case json.Number:
		if typ.Is(tftypes.String) {
			bytes, _ := value.Int64()
			return tftypes.NewValue(typ, api.FormatSize(bytes))
		}
		number, _, _ := big.ParseFloat(value.String(), 10, numberBits, big.ToNearestEven)
		return tftypes.NewValue(typ, number)
	case []any:
		items := make([]tftypes.Value, len(value))
		for i, item := range value {
			items[i] = toTerraform(typ.(tftypes.List).ElementType, item)
		}
		return tftypes.NewValue(typ, items)
	case api.Object:
		fields := map[string]tftypes.Value{}
		if object, isObject := typ.(tftypes.Object); isObject {
			for name, fieldType := range object.AttributeTypes {
				fields[name] = toTerraform(fieldType, value[name])
			}
		} else {
			for key, entry := range value {
				fields[key] = toTerraform(typ.(tftypes.Map).ElementType, entry)
			}
		}
		return tftypes.NewValue(typ, fields)
	}
	return tftypes.NewValue(typ, value)
}

// assign replaces a plan or state.
func assign(target *tftypes.Value, object api.Object) {
	*target = toTerraform(target.Type(), object)
}
