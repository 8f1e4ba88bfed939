// Lists the resource kinds, with everything about them that the proto files do not declare.

package provider

import (
	"context"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// kind is a resource type. A nil function selects the standard behavior.
type kind struct {
	// The protobuf message, which also names the methods and the Terraform type.
	message string
	// The kind in UpdateLabels and CheckSpec.
	noun string
	// What a deletion destroys. Such a kind is never replaced to change an immutable field.
	holds string

	create func(request api.Object) call
	update func(edit) []call
	// Adjusts a resource that was read, before it is compared.
	observe func(ctx context.Context, c *cluster, item api.Object) error
	// Whether the nodes have applied the spec. By default, nothing is awaited.
	isReady func(item api.Object) bool
}

var volumes = &kind{
	message: "Volume",
	noun:    "volume",
	holds:   "its data",
	create:  createVolume,
	update:  updateVolume,
	observe: observeVolume,
	isReady: isVolumeReady,
}

var kinds = []*kind{
	{message: "BackupTarget", noun: "backup-target", isReady: isScanned},
	{message: "Bridge", noun: "bridge", isReady: hasReadyPhase},
	{message: "FloatingIp", noun: "floating-ip", holds: "its address", observe: observeFloatingIP},
	{message: "HardwareProfile", noun: "profile"},
	{message: "Image", noun: "image", isReady: hasReadyPhase},
	{message: "LoadBalancer", noun: "load-balancer"},
	{message: "Network", noun: "network"},
	{message: "Node", noun: "node", update: updateNode},
	{message: "NotificationTarget", noun: "notification-target"},
	{message: "Router", noun: "router"},
	{message: "Schedule", noun: "schedule"},
	{message: "SecurityGroup", noun: "security-group"},
	{message: "Snapshot", noun: "snapshot", holds: "its data", isReady: hasReadyPhase},
	{message: "SshKey", noun: "ssh-key"},
	{message: "StorageClass", noun: "class"},
	{message: "StoragePool", noun: "pool", holds: "its storage", isReady: hasReadyPhase},
	{message: "Tenant", noun: "tenant"},
	{
		message: "VirtualMachine",
		noun:    "vm",
		holds:   "each new_volume that does not have keep = true",
		create:  createVM,
		update:  updateVM,
		observe: observeVM,
		isReady: isVMReady,
	},
	{message: "VmSnapshot", noun: "vm-snapshot", holds: "its data", isReady: hasReadyPhase},
	volumes,
}

// observeFloatingIP lets a configuration name the address that was allocated.
func observeFloatingIP(_ context.Context, _ *cluster, item api.Object) error {
	item["address"] = item.Object("status")["address"]
	return nil
}

type trait int

const (
	// No method changes the field.
	immutable trait = 1 << iota
	// Omitting the field keeps the stored value, which is often one that the cluster chose.
	sticky
	// The field is sent at creation, and never compared.
	createOnly
	// Keelson drops a reference from the field when its target is deleted. If an apply replaces the
	// target, the reference must be sent again although the configuration is the same.
	weak
)

// traits is keyed by message and field. "*" stands for the fields that are not listed.
var traits = map[string]map[string]trait{
	"BridgeSpec":    {"node": immutable},
	"CloudInit":     {"install_guest_agent": sticky, "login_user": sticky, "ssh_keys": sticky},
	"ComputeDemand": {"cpu_model": sticky, "memory_bytes": sticky, "vcpus": sticky},
	"FloatingIpSpec": {
		"address":         immutable | sticky,
		"network":         immutable,
		"virtual_machine": weak,
	},
	"ImageSpec":        {"*": immutable, "max_size_bytes": immutable | sticky},
	"LoadBalancerSpec": {"network": immutable, "router": immutable},
	"NetworkSpec": {
		"kind":             immutable,
		"physical_network": immutable,
		"vlan_id":          immutable,
		"vni":              immutable,
	},
	"NewVolume":       {"name": immutable | sticky},
	"NodeSpec":        {"*": sticky},
	"RouterExit":      {"floating_addresses": weak},
	"RouterSpec":      {"exit": weak},
	"ScheduleSpec":    {"action": immutable},
	"SnapshotSpec":    {"*": immutable},
	"StoragePoolSpec": {"*": immutable | sticky, "cordoned": createOnly, "wipe": createOnly},
	"VirtualMachineSpec": {
		"cloud_init":          sticky,
		"compute":             sticky,
		"deletion_protection": sticky,
		"interfaces":          sticky,
	},
	"VmSnapshotSpec": {"*": immutable},
	"VolumeSpec": {
		"*":                   immutable | sticky,
		"deletion_protection": sticky,
		"size_bytes":          sticky,
	},
}

func (t trait) of(field api.Field) bool {
	fields := traits[string(field.Parent().Name())]
	found, isListed := fields[field.TextName()]
	if !isListed {
		found = fields["*"]
	}
	return found&t != 0
}
