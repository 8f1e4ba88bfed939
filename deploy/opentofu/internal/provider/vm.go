// A VM's spec records how each new_volume was created, and that record cannot change. The provider
// shows the volume's current spec in its place, and sends changes to the volume.

package provider

import (
	"context"
	"slices"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// ownVolumes is the key under which an observed VM has the items of its new volumes, by disk name.
const ownVolumes = "own volumes"

// createVM declines the cluster's default for a list that is explicitly empty.
func createVM(request api.Object) call {
	spec := request.Object("spec")
	return call{"CreateVirtualMachine", request.With(api.Object{
		"no_default_network": spec["interfaces"] != nil,
		"no_saved_keys":      spec.Object("cloud_init")["ssh_keys"] != nil,
	})}
}

func observeVM(ctx context.Context, c *cluster, vm api.Object) error {
	disks, own := []any{}, api.Object{}
	for _, disk := range vm.Objects("disks") {
		if source := disk.Object("new_volume"); source != nil {
			id := vm.Text("tenant") + "/" + localName(source.Text("name"))
			volume, err := service{volumes, c}.find(ctx, api.Object{"id": id})
			if err != nil {
				return err
			}
			if volume != nil {
				own[disk.Text("name")] = volume
			}
			if volume != nil && !isFirmwareDisk(disk) {
				spec := volumes.specIn(volume).With(api.Object{"source_snapshot": ""})
				disk = withVolumeSpec(disk, spec)
			}
		}
		disks = append(disks, disk)
	}
	vm["disks"], vm[ownVolumes] = disks, own
	return nil
}

func updateVM(change edit) []call {
	var volumeCalls []call
	disks := []any{}
	for _, disk := range change.patch.Objects("disks") {
		name := disk.Text("name")
		recorded := named(change.stored.Object("spec")["disks"], name).Object("new_volume")
		if recorded != nil && disk["new_volume"] != nil {
			disk = withVolumeSpec(disk, recorded.Object("spec"))
			volume := change.item("disks", name).field("new_volume").field("spec")
			volume.stored = change.stored.Object(ownVolumes).Object(name)
			volumeCalls = append(volumeCalls, updateVolume(edit{versions: volume})...)
		}
		disks = append(disks, disk)
	}
	change.patch = change.patch.With(api.Object{"disks": disks})
	return append([]call{change.maskedCall("UpdateVirtualMachine")}, volumeCalls...)
}

func withVolumeSpec(disk, spec api.Object) api.Object {
	source := disk.Object("new_volume").With(api.Object{"spec": spec})
	return disk.With(api.Object{"new_volume": source})
}

// isFirmwareDisk recognizes the disk that Keelson adds for UEFI variables and TPM state.
func isFirmwareDisk(value any) bool {
	disk := api.AsObject(value)
	return disk["bus"] == "firmware" && disk["new_volume"] != nil
}

func withoutFirmwareDisk(state api.Object) api.Object {
	disks := slices.Clone(api.AsList(state["disks"]))
	return state.With(api.Object{"disks": slices.DeleteFunc(disks, isFirmwareDisk)})
}

// isVMReady reports whether the VM's own volumes are ready, and the VM is stopped or runs with its
// current spec. A VM without an engine (libvirt or KubeVirt) never starts, so that is not awaited.
func isVMReady(vm api.Object) bool {
	isNew := vm.Object("meta").Int("generation") == 1 && phaseOf(vm) != "running"
	for _, value := range vm.Object(ownVolumes) {
		volume := api.AsObject(value)
		if !hasItsSize(volume) || (isNew && !isVolumeReady(volume)) {
			return false
		}
	}
	engine := vm.Object("status").Object("engine")
	isCurrent := engine["observed_generation"] == nil ||
		engine.Int("observed_generation") >= vm.Object("meta").Int("generation")
	return engine == nil || phaseOf(vm) == "stopped" || (phaseOf(vm) == "running" && isCurrent)
}
