// Lists the resource kinds, with everything about them that the proto files do not declare.

package provider

import (
	"context"
	"slices"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// kind is a resource type. A nil function selects the standard behavior.
type kind struct {
	// The protobuf message, which also names the methods and the Terraform type.
	message string
	// The kind in UpdateLabels and CheckSpec. It comes from the message's options.
	noun string
	// What a deletion destroys. Such a kind is never replaced to change an immutable field.
	holds string
	// The only argument that changes the addresses in the status, if that has any.
	addressedBy string
	// A change can make room for VMs or volumes once the nodes have applied it.
	addsCapacity bool

	create func(request api.Object) call
	update func(edit) []call
	// Adjusts a resource that was read, before it is compared.
	observe func(ctx context.Context, c *cluster, item api.Object) error
	// Whether the nodes have applied the spec. By default, nothing is awaited.
	isReady func(item api.Object) bool
}

var volumes = &kind{
	message: "Volume",
	holds:   "its data",
	create:  createVolume,
	update:  updateVolume,
	observe: observeVolume,
	isReady: isVolumeReady,
}

var kinds = []*kind{
	{message: "BackupTarget", isReady: isScanned},
	{message: "Bridge", addsCapacity: true, isReady: hasReadyPhase},
	{message: "FloatingIp", holds: "its address", addressedBy: "network", observe: observeFloatingIP},
	{message: "HardwareProfile", addsCapacity: true},
	{message: "Image", isReady: hasReadyPhase},
	{message: "LoadBalancer", addressedBy: "address"},
	{message: "Network"},
	{message: "Node", addsCapacity: true, update: updateNode},
	{message: "NotificationTarget"},
	{message: "Router", addressedBy: "exit"},
	{message: "Schedule"},
	{message: "SecurityGroup"},
	{message: "Snapshot", holds: "its data", isReady: hasReadyPhase},
	{message: "SshKey"},
	{message: "StorageClass"},
	{message: "StoragePool", holds: "its storage", addsCapacity: true, isReady: hasReadyPhase},
	{message: "Tenant", create: createTenant},
	{
		message:     "VirtualMachine",
		holds:       "each new_volume that does not have keep = true",
		addressedBy: "interfaces",
		create:      createVM,
		update:      updateVM,
		observe:     observeVM,
		isReady:     isVMReady,
	},
	{message: "VmSnapshot", holds: "its data", isReady: hasReadyPhase},
	volumes,
}

func init() {
	for _, k := range kinds {
		k.noun = api.Noun(api.Message(k.message))
	}
}

// createTenant adds the empty quota that the API requires.
func createTenant(request api.Object) call {
	spec := withSticky(api.Fields(api.Message("TenantSpec")), request.Object("spec"), nil)
	return call{"CreateTenant", request.With(api.Object{"spec": spec})}
}

// observeFloatingIP lets a configuration name the address that was allocated.
func observeFloatingIP(_ context.Context, _ *cluster, item api.Object) error {
	item["address"] = item.Object("status")["address"]
	return nil
}

// hasWeakReference reports whether Keelson changes a field when a resource that it names is
// deleted. If an apply replaces that resource, the unchanged field must be sent again.
func hasWeakReference(field api.Field) bool {
	return contains(field, api.IsWeakReference)
}

// contains reports whether a field, or one nested in it, passes a test.
func contains(field api.Field, test func(api.Field) bool) bool {
	isFound := func(nested api.Field) bool { return contains(nested, test) }
	return test(field) || (api.IsObject(field) && slices.ContainsFunc(api.Fields(field.Message()), isFound))
}
