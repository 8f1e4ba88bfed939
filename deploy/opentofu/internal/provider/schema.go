// Derives Terraform schemas from protobuf fields.

package provider

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"google.golang.org/protobuf/reflect/protoreflect"

	"keelson.io/terraform-provider-keelson/internal/api"
)

type attributes = map[string]schema.Attribute

// arguments are also computed, so that a plan can keep an imported value that equals the default.
func arguments(fields []api.Field) attributes {
	all := attributes{}
	for _, field := range fields {
		all[field.TextName()] = argument(field)
	}
	return all
}

func argument(field api.Field) schema.Attribute {
	text := describe(field)
	switch {
	case api.IsSize(field):
		return attribute(types.StringType, text+` Accepts units, as in "10GiB".`, true)
	case field.IsMap() && api.IsSize(field.MapValue()):
		return attribute(types.MapType{ElemType: types.StringType}, text, true)
	case !api.IsObject(field):
		return attribute(typeOf(field), text, true)
	}
	nested := arguments(api.Fields(field.Message()))
	if field.IsList() {
		return schema.ListNestedAttribute{
			NestedObject: schema.NestedAttributeObject{Attributes: nested},
			Optional:     true,
			Computed:     true,
			Description:  text,
		}
	}
	return schema.SingleNestedAttribute{
		Attributes: nested, Optional: true, Computed: true, Description: text,
	}
}

// outputs describes a resource as the API returns it.
func (k *kind) outputs() attributes {
	all := attributes{
		"id":     attribute(types.StringType, "The qualified name, for references.", false),
		"uid":    attribute(types.StringType, "Differs when a name is reused.", false),
		"name":   attribute(types.StringType, "The name without its tenant or node.", false),
		"tenant": attribute(types.StringType, "The owner; empty for none.", false),
		"labels": attribute(labelsType, "Labels.", false),
	}
	for _, field := range append(k.specFields(), k.field("status")) {
		if field != nil {
			all[field.TextName()] = attribute(typeOf(field), describe(field), false)
		}
	}
	return all
}

var labelsType = types.MapType{ElemType: types.StringType}

// attribute returns a computed attribute of any type.
func attribute(typ attr.Type, text string, optional bool) schema.Attribute {
	switch typ := typ.(type) {
	case types.ListType:
		return schema.ListAttribute{
			ElementType: typ.ElemType, Optional: optional, Computed: true, Description: text,
		}
	case types.MapType:
		return schema.MapAttribute{
			ElementType: typ.ElemType, Optional: optional, Computed: true, Description: text,
		}
	case types.ObjectType:
		return schema.ObjectAttribute{
			AttributeTypes: typ.AttrTypes, Optional: optional, Computed: true, Description: text,
		}
	}
	switch typ {
	case types.BoolType:
		return schema.BoolAttribute{Optional: optional, Computed: true, Description: text}
	case types.NumberType:
		return schema.NumberAttribute{Optional: optional, Computed: true, Description: text}
	}
	return schema.StringAttribute{Optional: optional, Computed: true, Description: text}
}

func typeOf(field api.Field) attr.Type {
	switch {
	case field.IsMap():
		return types.MapType{ElemType: elementType(field.MapValue())}
	case field.IsList():
		return types.ListType{ElemType: elementType(field)}
	}
	return elementType(field)
}

func elementType(field api.Field) attr.Type {
	if api.IsObject(field) {
		fields := map[string]attr.Type{}
		for _, nested := range api.Fields(field.Message()) {
			fields[nested.TextName()] = typeOf(nested)
		}
		return types.ObjectType{AttrTypes: fields}
	}
	switch field.Kind() {
	case protoreflect.BoolKind:
		return types.BoolType
	case protoreflect.StringKind, protoreflect.EnumKind, protoreflect.MessageKind:
		return types.StringType
	}
	return types.NumberType
}

func describe(field api.Field) string {
	if field.Enum() == nil {
		return api.Comment(field)
	}
	return api.Comment(field) + " One of: " + strings.Join(api.Words(field.Enum()), ", ") + "."
}
