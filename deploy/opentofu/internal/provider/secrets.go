// Offers the fields of a Set…Secrets method as write-only arguments, which are never stored.

package provider

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"keelson.io/terraform-provider-keelson/internal/api"
)

const (
	writeOnlySuffix = "_wo"
	secretsVersion  = "secrets_wo_version"
)

func (k *kind) secretsMethod() string {
	return "Set" + k.message + "Secrets"
}

func (k *kind) secretFields() []api.Field {
	if !api.HasMethod(k.secretsMethod()) {
		return nil
	}
	fields := api.Fields(api.Message(k.secretsMethod() + "Request"))
	return slices.DeleteFunc(fields, func(field api.Field) bool {
		return slices.Contains([]string{"name", "dry_run", "expected_uid"}, field.TextName())
	})
}

func (k *kind) secretArguments() attributes {
	all := attributes{}
	for _, field := range k.secretFields() {
		all[field.TextName()+writeOnlySuffix] = schema.StringAttribute{
			Optional: true, Sensitive: true, WriteOnly: true, Description: describe(field),
		}
		all[secretsVersion] = schema.NumberAttribute{
			Optional: true, Description: "Change it to send the write-only arguments again.",
		}
	}
	return all
}

// secretCalls sends the secrets of a configuration, if it has any.
func (k *kind) secretCalls(config, item api.Object) []call {
	secrets := api.Object{}
	for _, field := range k.secretFields() {
		if value := config[field.TextName()+writeOnlySuffix]; value != nil {
			secrets[field.TextName()] = value
		}
	}
	if len(secrets) == 0 {
		return nil
	}
	return []call{{k.secretsMethod(), requestFor(item, secrets)}}
}
