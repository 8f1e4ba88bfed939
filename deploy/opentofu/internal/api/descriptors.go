// Package api calls the Keelson API through its protobuf descriptors, without generated code.
package api

//go:generate buf build ../../../../proto --path ../../../../proto/keelson/v1 -o descriptors.binpb

import (
	_ "embed"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

const protoPackage protoreflect.FullName = "keelson.v1"

// Field describes a field of a message.
type Field = protoreflect.FieldDescriptor

//go:embed descriptors.binpb
var descriptorSet []byte

var (
	files   = loadFiles()
	methods = indexMethods()
)

func loadFiles() *protoregistry.Files {
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(descriptorSet, &set); err != nil {
		panic(err)
	}
	loaded, err := protodesc.NewFiles(&set)
	if err != nil {
		panic(err)
	}
	return loaded
}

func indexMethods() map[string]protoreflect.MethodDescriptor {
	index := map[string]protoreflect.MethodDescriptor{}
	files.RangeFilesByPackage(protoPackage, func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			list := file.Services().Get(i).Methods()
			for j := range list.Len() {
				index[string(list.Get(j).Name())] = list.Get(j)
			}
		}
		return true
	})
	return index
}

// Message returns a message such as "Volume". It panics if there is none.
func Message(name string) protoreflect.MessageDescriptor {
	found, err := files.FindDescriptorByName(protoPackage.Append(protoreflect.Name(name)))
	if err != nil {
		panic("the API has no message " + name)
	}
	return found.(protoreflect.MessageDescriptor)
}

// HasMethod reports whether any service has a method such as "UpdateRouter".
func HasMethod(name string) bool {
	return methods[name] != nil
}

// Accepts reports whether a method exists and its request has the field.
func Accepts(method, field string) bool {
	return HasMethod(method) && FieldOf(methods[method].Input(), field) != nil
}

// FieldOf returns the field with that name, or nil.
func FieldOf(message protoreflect.MessageDescriptor, name string) Field {
	return message.Fields().ByName(protoreflect.Name(name))
}

// Fields lists the fields of a message.
func Fields(message protoreflect.MessageDescriptor) []Field {
	fields := make([]Field, message.Fields().Len())
	for i := range fields {
		fields[i] = message.Fields().Get(i)
	}
	return fields
}

// IsObject reports whether a field's values are Objects. Well-known types are strings instead.
func IsObject(field Field) bool {
	return !field.IsMap() && field.Message() != nil &&
		field.Message().ParentFile().Package() == protoPackage
}

// Comment returns the comment of a declaration as one line.
func Comment(declaration protoreflect.Descriptor) string {
	location := declaration.ParentFile().SourceLocations().ByDescriptor(declaration)
	return strings.Join(strings.Fields(location.LeadingComments), " ")
}
