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
