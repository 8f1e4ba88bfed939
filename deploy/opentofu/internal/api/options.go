// Reads the custom options of keelson/v1/options.proto.

package api

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

var extensions = dynamicpb.NewTypes(files)

// Noun returns the name of a resource type in commands, such as "vm".
func Noun(message protoreflect.MessageDescriptor) string {
	return option(message, "noun").String()
}

// IsImmutable reports whether no update can change a field.
func IsImmutable(field Field) bool {
	return option(field, "immutable").Bool()
}

// IsWeakReference reports whether Keelson removes a reference when its target is deleted.
func IsWeakReference(field Field) bool {
	return option(field, "weak_reference").Bool()
}

// IsSticky reports whether a configuration that omits a field keeps its stored value.
func IsSticky(field Field) bool {
	isKept := option(field, "kept_if_omitted").Bool() && !IsClearedByEmpty(field)
	return isKept || option(field, "sticky").Bool() || option(field.Parent(), "all_sticky").Bool()
}

// IsClearedByEmpty reports whether removing a text takes an empty one.
func IsClearedByEmpty(field Field) bool {
	return option(field, "cleared_by_empty").Bool()
}

// IsCreateOnly reports whether a field is sent at creation, and never compared.
func IsCreateOnly(field Field) bool {
	return option(field, "create_only").Bool()
}

// option returns the zero value for an option that is not set.
func option(declaration protoreflect.Descriptor, name protoreflect.Name) protoreflect.Value {
	extension, err := extensions.FindExtensionByName(protoPackage.Append(name))
	if err != nil {
		panic(err)
	}

	// The descriptors were loaded before the extensions were known, so these are still encoded.
	encoded := declaration.Options().ProtoReflect().GetUnknown()
	options := dynamicpb.NewMessage(extension.TypeDescriptor().ContainingMessage())
	if err := (proto.UnmarshalOptions{Resolver: extensions}).Unmarshal(encoded, options); err != nil {
		panic(err)
	}
	return options.Get(extension.TypeDescriptor())
}
