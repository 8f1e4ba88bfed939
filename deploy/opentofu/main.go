// The Keelson provider for OpenTofu and Terraform. `make provider` builds it.
package main

import (
	"context"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"

	"keelson.io/terraform-provider-keelson/internal/provider"
)

func main() {
	options := providerserver.ServeOpts{Address: "keelson.io/keelson/keelson"}
	if err := providerserver.Serve(context.Background(), provider.New, options); err != nil {
		log.Fatal(err)
	}
}
