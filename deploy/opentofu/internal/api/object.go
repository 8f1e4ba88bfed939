package api

import (
	"encoding/json"
	"maps"
)

// Object is a message by proto field name, or a map. Its values are nil, bool, string,
// json.Number, []any and Object. The accessors return zero values for missing fields.
type Object map[string]any

// AsObject returns nil for any other type of value.
func AsObject(value any) Object {
	object, _ := value.(Object)
	return object
}

// AsList returns nil for any other type of value.
func AsList(value any) []any {
	list, _ := value.([]any)
	return list
}

// Object returns a nested message or map.
func (o Object) Object(field string) Object {
	return AsObject(o[field])
}

// Objects returns a list of messages.
func (o Object) Objects(field string) []Object {
	var objects []Object
	for _, item := range AsList(o[field]) {
		objects = append(objects, AsObject(item))
	}
	return objects
}

// Text returns a string or an enum value.
func (o Object) Text(field string) string {
	text, _ := o[field].(string)
	return text
}

// Int returns an integer.
func (o Object) Int(field string) int64 {
	number, _ := o[field].(json.Number)
	value, _ := number.Int64()
	return value
}

// With returns a shallow copy that also has the given fields.
func (o Object) With(fields Object) Object {
	merged := Object{}
	maps.Copy(merged, o)
	maps.Copy(merged, fields)
	return merged
}
