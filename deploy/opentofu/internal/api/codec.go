// Converts between Objects and protobuf messages.

package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

const structName = "google.protobuf.Struct"

// Encode builds a message. Enums can be short words, sizes can have units, and a Struct is JSON
// text. An error starts with the path of the field.
func Encode(message protoreflect.MessageDescriptor, object Object) (*dynamicpb.Message, error) {
	fields, err := objectJSON(message, object, "")
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	encoded := dynamicpb.NewMessage(message)
	return encoded, protojson.Unmarshal(text, encoded)
}

// RequestJSON returns a method's request as proto3 JSON, for a Struct in another request.
func RequestJSON(method string, request Object) (string, error) {
	encoded, err := Encode(methods[method].Input(), request)
	if err != nil {
		return "", err
	}
	text, err := protojson.Marshal(encoded)
	return string(text), err
}

func objectJSON(message protoreflect.MessageDescriptor, object Object, at string) (Object, error) {
	result := Object{}
	chosen := map[protoreflect.OneofDescriptor]string{}
	for name, value := range object {
		if value == nil {
			continue
		}
		field := FieldOf(message, name)
		if field == nil {
			return nil, fmt.Errorf("%s%s: cannot be set in a %s", at, name, message.Name())
		}
		if oneof := field.ContainingOneof(); oneof != nil {
			if other := chosen[oneof]; other != "" {
				return nil, fmt.Errorf("%s%s: cannot be combined with %s", at, name, other)
			}
			chosen[oneof] = name
		}
		var err error
		if result[name], err = valueJSON(field, value, at+name); err != nil {
			return nil, err
		}
	}
	return result, nil
}

func valueJSON(field Field, value any, at string) (result any, err error) {
	switch value := value.(type) {
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			if items[i], err = valueJSON(field, item, fmt.Sprintf("%s[%d]", at, i)); err != nil {
				return nil, err
			}
		}
		return items, nil
	case Object:
		if !field.IsMap() {
			return objectJSON(field.Message(), value, at+".")
		}
		entries := Object{}
		for key, entry := range value {
			if entry == nil {
				continue
			}
			if entries[key], err = valueJSON(field.MapValue(), entry, at+"."+key); err != nil {
				return nil, err
			}
		}
		return entries, nil
	case nil:
		err = errors.New("must not be null")
	case string:
		result, err = textJSON(field, value)
	case json.Number:
		result, err = value, checkNumber(field.Kind(), value.String())
	default:
		result = value
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	return result, nil
}

func checkNumber(kind protoreflect.Kind, text string) (err error) {
	switch kind {
	case protoreflect.Uint32Kind:
		_, err = strconv.ParseUint(text, 10, 32)
	case protoreflect.Uint64Kind:
		_, err = strconv.ParseUint(text, 10, 64)
	case protoreflect.Int32Kind:
		_, err = strconv.ParseInt(text, 10, 32)
	}
	if err != nil {
		return fmt.Errorf("%.80s is not a whole number in the range of %s", text, kind)
	}
	return nil
}

func textJSON(field Field, text string) (any, error) {
	switch {
	case field.Enum() != nil:
		return parseEnum(field.Enum(), text)
	case IsSize(field) && field.Parent().Name() == "ComputeDemand":
		return parseMemory(text)
	case IsSize(field):
		return parseSize(text)
	case field.Message() != nil && field.Message().FullName() == structName:
		var object map[string]any
		if err := json.Unmarshal([]byte(text), &object); err != nil {
			return nil, errors.New("must be a JSON object; use jsonencode()")
		}
		return object, nil
	}
	return text, nil
}

// Words lists the short forms of an enum's values, except the unspecified one.
func Words(enum protoreflect.EnumDescriptor) []string {
	var words []string
	for i := 1; i < enum.Values().Len(); i++ {
		words = append(words, wordOf(enum, enum.Values().Get(i)))
	}
	return words
}

// wordOf turns STORAGE_POOL_KIND_LVM_THIN into "lvm-thin".
func wordOf(enum protoreflect.EnumDescriptor, value protoreflect.EnumValueDescriptor) string {
	prefix := strings.TrimSuffix(string(enum.Values().Get(0).Name()), "UNSPECIFIED")
	word := strings.TrimPrefix(string(value.Name()), prefix)
	return strings.ToLower(strings.ReplaceAll(word, "_", "-"))
}

var separators = strings.NewReplacer("-", "", "_", "")

func parseEnum(enum protoreflect.EnumDescriptor, text string) (protoreflect.Name, error) {
	words := Words(enum)
	for i, word := range words {
		name := enum.Values().Get(i + 1).Name()
		isShort := strings.EqualFold(separators.Replace(text), separators.Replace(word))
		if isShort || text == string(name) {
			return name, nil
		}
	}
	return "", fmt.Errorf("%.80q is not one of: %s", text, strings.Join(words, ", "))
}

// Decode is the inverse of Encode. An unset field has its zero value, except that messages,
// enums and optional fields are left out.
func Decode(message protoreflect.Message) Object {
	object := Object{}
	for _, field := range Fields(message.Descriptor()) {
		isOptional := field.HasPresence() || (field.Enum() != nil && !field.IsList())
		if message.Has(field) || !isOptional {
			object[field.TextName()] = decodeValue(field, message.Get(field))
		}
	}
	return object
}

func decodeValue(field Field, value protoreflect.Value) any {
	switch value := value.Interface().(type) {
	case protoreflect.List:
		items := make([]any, value.Len())
		for i := range items {
			items[i] = decodeValue(field, value.Get(i))
		}
		return items
	case protoreflect.Map:
		entries := Object{}
		for key, entry := range value.Range {
			entries[key.String()] = decodeValue(field.MapValue(), entry)
		}
		return entries
	case protoreflect.Message:
		if IsObject(field) {
			return Decode(value)
		}
		return wellKnownText(value)
	case protoreflect.EnumNumber:
		if known := field.Enum().Values().ByNumber(value); known != nil {
			return wordOf(field.Enum(), known)
		}
		return fmt.Sprint(value)
	case bool, string:
		return value
	default:
		return json.Number(fmt.Sprint(value))
	}
}

// wellKnownText returns a time in RFC 3339 format, or a Struct as jsonencode() would write it.
func wellKnownText(message protoreflect.Message) any {
	var value any
	text, err := protojson.Marshal(message.Interface())
	if err != nil || json.Unmarshal(text, &value) != nil {
		return nil
	}
	if _, isText := value.(string); isText {
		return value
	}
	text, _ = json.Marshal(value)
	return string(text)
}
