// The standard messages and methods that all kinds have.

package provider

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"keelson.io/terraform-provider-keelson/internal/api"
)

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)

func snakeCase(name string) string {
	return strings.ToLower(wordBoundary.ReplaceAllString(name, "${1}_$2"))
}

func (k *kind) plural() string {
	if strings.HasSuffix(k.message, "s") {
		return k.message + "es"
	}
	return k.message + "s"
}

func (k *kind) field(name string) api.Field {
	return api.FieldOf(api.Message(k.message), name)
}

// isAdopted reports whether resources exist by themselves, as nodes do.
func (k *kind) isAdopted() bool {
	return !api.HasMethod("Create" + k.message)
}

// hasFreeFormSpec reports whether the spec is one argument with JSON text.
func (k *kind) hasFreeFormSpec() bool {
	return !api.IsObject(k.field("spec"))
}

func (k *kind) specMessage() protoreflect.MessageDescriptor {
	if k.hasFreeFormSpec() {
		return api.Message(k.message)
	}
	return k.field("spec").Message()
}

func (k *kind) specFields() []api.Field {
	if k.hasFreeFormSpec() {
		return []api.Field{k.field("spec")}
	}
	return api.Fields(k.specMessage())
}

// specIn picks the spec's arguments from a configuration, plan, state or item.
func (k *kind) specIn(object api.Object) api.Object {
	spec := api.Object{}
	for _, field := range k.specFields() {
		spec[field.TextName()] = object[field.TextName()]
	}
	return spec
}

// itemFrom flattens a resource message into an item, which has the layout of the state.
func (k *kind) itemFrom(message api.Object) api.Object {
	meta := message.Object("meta")
	return message.With(message.Object("spec")).With(api.Object{
		"id":     meta["qualified_name"],
		"uid":    meta["uid"],
		"name":   localName(meta.Text("name")),
		"tenant": meta.Text("tenant"),
		"labels": meta["labels"],
	})
}

func localName(name string) string {
	return name[strings.LastIndex(name, "/")+1:]
}

// requestFor addresses a request to an item, and not to a successor with the same name.
func requestFor(item, fields api.Object) api.Object {
	return fields.With(api.Object{"name": item["id"], "expected_uid": item["uid"]})
}

// service calls the methods of one kind.
type service struct {
	*kind
	cluster *cluster
}

func (s service) itemIn(response api.Object) api.Object {
	return s.itemFrom(response.Object(snakeCase(s.message)))
}

func (s service) get(ctx context.Context, name string) (api.Object, error) {
	response, err := s.cluster.call(ctx, "Get"+s.message, api.Object{"name": name})
	if err != nil {
		return nil, err
	}
	return s.itemIn(response), nil
}

// find returns the observed item of a state. It is nil if the item was deleted, even if another
// has its name now.
func (s service) find(ctx context.Context, state api.Object) (api.Object, error) {
	item, err := s.get(ctx, state.Text("id"))
	switch {
	case api.HasCode(err, codes.NotFound):
		return nil, nil
	case err != nil:
		return nil, err
	// Built-in hardware profiles have no UID.
	case item["uid"] == "", state["uid"] != nil && state["uid"] != item["uid"]:
		return nil, nil
	case s.observe != nil:
		return item, s.observe(ctx, s.cluster, item)
	}
	return item, nil
}

// require is find for an item that must exist.
func (s service) require(ctx context.Context, state api.Object) (api.Object, error) {
	item, err := s.find(ctx, state)
	if item == nil && err == nil {
		err = fmt.Errorf("%s %q does not exist, or was deleted and recreated", s.noun, state["id"])
	}
	return item, err
}

// normalize returns the spec that the cluster would store for the written one. If the coordinator
// refuses it, the result has only the provider's own conversions.
func (s service) normalize(ctx context.Context, written, item api.Object) (api.Object, error) {
	message, err := api.Encode(s.specMessage(), withSticky(s.specFields(), written, item))
	if err != nil {
		return nil, err
	}
	spec := api.Decode(message)
	if s.hasFreeFormSpec() || same(spec, s.specIn(item)) {
		return spec, nil
	}
	text, err := protojson.Marshal(message)
	if err != nil {
		return spec, err
	}
	request := api.Object{"kind": s.noun, "name": item["id"], "spec": string(text)}
	response, err := s.cluster.call(ctx, "CheckSpec", request)
	if err != nil {
		return spec, err
	}
	options := protojson.UnmarshalOptions{DiscardUnknown: true}
	err = options.Unmarshal([]byte(response.Text("spec")), message)
	return api.Decode(message), err
}
