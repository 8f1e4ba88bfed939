/** Validates and normalizes the spec of a VM. */

import { isIP } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type ComputeDemand,
  checkName,
  checkScopedName,
  type DeviceDemand,
  formatSize,
  MAX_ITEMS,
  parseMemory,
  type VirtualMachineDisk,
  type VirtualMachineInterface,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import {
  type Admission,
  admitNamed,
  admitOwner,
  type CommandFields,
  type NamedRequest,
  type OwnedRequest,
} from '../../common/admission.ts'
import { checkBandwidthLimit } from '../../common/bandwidth-limit.ts'
import type { CommandOf } from '../../common/command.ts'
import { admitKubernetesObject } from '../../common/kubernetes-owned.ts'
import {
  admitPlacementRules,
  checkLength,
  checkUnique,
  refuseField,
  withFieldPath,
} from '../../common/rules.ts'
import { refuseImageCacheName } from '../../storage/image-copy/index.ts'
import { admitVolumeSpec } from '../../storage/replica/admit.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { checkCloudInit } from '../cloud-init/index.ts'
import { checkDescription } from './description.ts'
import { checkImportedHardware } from './imported-hardware.ts'

const MIB = 2 ** 20
const MAX_VCPUS = 1024
const MAX_START_ORDER = 1000
const MAX_START_WAIT_SECONDS = 3600
/** 64 TiB per VM. */
const MAX_MEMORY_BYTES = 2 ** 46
const HUGEPAGE_SIZES: readonly number[] = [0, 2 * MIB, 1024 * MIB]
const MAX_DEVICES = MAX_ITEMS.ComputeDemand.devices
const MAX_CPU_FEATURES = MAX_ITEMS.ComputeDemand.cpuFeatures
export const MAX_VM_DISKS = MAX_ITEMS.VirtualMachineSpec.disks
/** A VM, its new volumes and the generations of all their nodes must fit in one transaction. */
export const MAX_NEW_VOLUMES = MAX_ITEMS.VirtualMachineDemand.newVolumes
const MAX_INTERFACES = MAX_ITEMS.VirtualMachineSpec.interfaces

const PCI_ID = /^[0-9a-f]{4}:[0-9a-f]{4}$/
const RESOURCE = /^[A-Za-z0-9]([-A-Za-z0-9_./]{0,251}[A-Za-z0-9])?$/
const IDENTIFIER = /^[A-Za-z0-9][-A-Za-z0-9_.]{0,62}$/
const MAC = /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/

/**
 * Validates a VM's spec and returns it in canonical form, with the names of its new volumes filled
 * in. Raises INVALID_ARGUMENT with the path of an invalid field.
 */
export function admitVmSpec(name: string, spec: VirtualMachineSpec): VirtualMachineSpec {
  checkCompute(spec.compute, 'spec.compute')
  checkDescription(spec)
  checkImportedHardware(spec)
  checkStartOrder(spec)

  const { disks } = spec

  // The default guest OS, interface model and bandwidth limit are stored as absent fields, so that
  // a spec that states them equals a spec that omits them.
  const { guestOs, ...computeWithoutGuestOs } = spec.compute
  const interfaces = spec.interfaces.map(({ limitBitsPerSecond = 0, model, ...nic }) => ({
    ...nic,
    macAddress: nic.macAddress.toLowerCase(),
    ...(model === 'E1000e' && { model }),
    ...(limitBitsPerSecond > 0 && { limitBitsPerSecond }),
  }))

  // A key that a client has read from a file ends with a newline.
  const cloudInit = spec.cloudInit && {
    ...spec.cloudInit,
    sshKeys: spec.cloudInit.sshKeys.map((key) => key.trim()),
  }
  if (cloudInit) checkCloudInit(cloudInit, 'spec.cloud_init')

  checkLength('spec.disks', disks, MAX_VM_DISKS)
  checkLength('spec.interfaces', interfaces, MAX_INTERFACES)

  for (const [index, nic] of interfaces.entries()) {
    checkInterface(nic, `spec.interfaces[${index}]`)
  }

  checkUnique(
    'spec.interfaces',
    interfaces.map((nic) => nic.name),
  )

  return {
    ...spec,
    compute: guestOs === 'Windows' ? spec.compute : computeWithoutGuestOs,
    rules: admitPlacementRules(spec.rules, 'spec.rules'),
    disks: admitDisks(name, disks),
    interfaces,
    ...(cloudInit && { cloudInit }),
  }
}

function checkStartOrder({ startOrder }: VirtualMachineSpec): void {
  if (!startOrder) return

  const { delaySeconds, order, timeoutSeconds } = startOrder
  if (order < 1 || order > MAX_START_ORDER) {
    refuseField('spec.start_order.order', `must be from 1 to ${MAX_START_ORDER}`)
  }

  const waits = { delay_seconds: delaySeconds, timeout_seconds: timeoutSeconds }
  for (const [field, seconds] of Object.entries(waits)) {
    if (seconds > MAX_START_WAIT_SECONDS) {
      refuseField(`spec.start_order.${field}`, `must be at most ${MAX_START_WAIT_SECONDS}`)
    }
  }
}

/** Validates CPUs, memory and devices. Raises INVALID_ARGUMENT with the path of the field. */
export function checkCompute(compute: ComputeDemand, path: string): void {
  const { cpuFeatures, cpuPolicy, devices, hugepageSizeBytes, memoryBytes, vcpus } = compute
  if (vcpus < 1 || vcpus > MAX_VCPUS) {
    refuseField(`${path}.vcpus`, `${vcpus} is not between 1 and ${MAX_VCPUS}`)
  }

  if (compute.isolateEmulatorThread && cpuPolicy !== 'Dedicated') {
    refuseField(`${path}.isolate_emulator_thread`, 'needs dedicated CPUs')
  }

  if (!HUGEPAGE_SIZES.includes(hugepageSizeBytes)) {
    refuseField(`${path}.hugepage_size_bytes`, `${hugepageSizeBytes} is neither 2 MiB nor 1 GiB`)
  }

  const unitBytes = Math.max(MIB, hugepageSizeBytes)
  if (memoryBytes <= 0 || memoryBytes > MAX_MEMORY_BYTES) {
    refuseField(
      `${path}.memory_bytes`,
      `${memoryBytes} is not between 1 MiB and ${formatSize(MAX_MEMORY_BYTES)}`,
    )
  }

  // Parsed only for its error: a manifest with "memoryBytes: 4096" gets the same hint about units
  // as the CLI flag.
  withFieldPath(`${path}.memory_bytes`, () => parseMemory(String(memoryBytes)))

  if (memoryBytes % unitBytes !== 0) {
    refuseField(
      `${path}.memory_bytes`,
      `${memoryBytes} is not a multiple of ${formatSize(unitBytes)}`,
    )
  }

  checkLength(`${path}.devices`, devices, MAX_DEVICES)
  for (const [index, device] of devices.entries()) checkDevice(device, `${path}.devices[${index}]`)

  checkLength(`${path}.cpu_features`, cpuFeatures, MAX_CPU_FEATURES)
  checkIdentifier(`${path}.cpu_model`, compute.cpuModel)
  checkIdentifier(`${path}.architecture`, compute.architecture)

  for (const [index, feature] of cpuFeatures.entries()) {
    checkIdentifier(`${path}.cpu_features[${index}]`, feature)
  }

  if (compute.confidentialMode && compute.architecture !== 'amd64') {
    refuseField(`${path}.confidential_mode`, `${compute.confidentialMode} exists on amd64 only`)
  }
}

function checkIdentifier(path: string, value: string): void {
  if (!IDENTIFIER.test(value)) {
    refuseField(path, `"${value.slice(0, 80)}" is not a valid identifier`)
  }
}

/** Validates a passthrough device, which is requested either by resource name or by PCI ID. */
function checkDevice({ count, pciId, resource }: DeviceDemand, path: string): void {
  const hasBothOrNeither = (resource === '') === (pciId === '')
  if (hasBothOrNeither) {
    refuseField(path, 'set exactly one of resource and pci_id')
  }

  if (resource !== '' && !RESOURCE.test(resource)) {
    refuseField(
      `${path}.resource`,
      `"${resource.slice(0, 80)}" is not a valid device resource name`,
    )
  }

  if (pciId !== '' && !PCI_ID.test(pciId)) {
    refuseField(`${path}.pci_id`, `"${pciId.slice(0, 80)}" is not a PCI ID such as "10de:1eb8"`)
  }

  if (count > MAX_DEVICES) {
    refuseField(`${path}.count`, `${count} devices, at most ${MAX_DEVICES} are possible`)
  }
}

/** Validates a VM's disks, singly and as a set, and returns them with their new volumes named. */
function admitDisks(
  vmName: string,
  disks: readonly VirtualMachineDisk[],
): readonly VirtualMachineDisk[] {
  const admitted = disks.map((disk, index) => admitDisk(vmName, disk, `spec.disks[${index}]`))
  checkUnique(
    'spec.disks',
    disks.map(({ name }) => name),
  )
  checkUnique('spec.disks', admitted.map(volumeOf))

  const firmwareDisks = disks.filter(({ bus }) => bus === 'Firmware')
  if (firmwareDisks.length > 1 || firmwareDisks[0]?.readOnly) {
    refuseField('spec.disks', 'at most one disk can use the bus FIRMWARE, and it must be writable')
  }

  // The firmware disk, which the coordinator may have added, does not count toward the limit.
  const newDisks = disks.filter(
    ({ bus, source }) => source.type === 'NewVolume' && bus !== 'Firmware',
  )
  if (newDisks.length > MAX_NEW_VOLUMES) {
    refuseField(
      'spec.disks',
      `${newDisks.length} new volumes, at most ${MAX_NEW_VOLUMES} are possible`,
    )
  }

  return admitted
}

/** Validates and normalizes one disk. A new volume without a name is named "VM-DISK". */
function admitDisk(vmName: string, disk: VirtualMachineDisk, path: string): VirtualMachineDisk {
  const { name, source } = disk
  withFieldPath(`${path}.name`, () => checkName('disk', name))

  if (source.type === 'Volume') {
    withFieldPath(`${path}.volume`, () => checkScopedName('volume', source.volume))
    return disk
  }

  const { newVolume } = source
  const volume = newVolume.name || `${vmName}-${name}`
  withFieldPath(`${path}.new_volume.name`, () =>
    refuseImageCacheName(checkScopedName('volume', volume)),
  )

  const specPath = `${path}.new_volume.spec`
  const spec = withFieldPath(specPath, () => admitVolumeSpec(newVolume.spec, 'spec'))
  return { ...disk, source: { type: 'NewVolume', newVolume: { ...newVolume, name: volume, spec } } }
}

function checkInterface(nic: VirtualMachineInterface, path: string): void {
  const { ipAddresses, macAddress, name, network } = nic
  withFieldPath(`${path}.name`, () => checkName('interface', name))
  withFieldPath(`${path}.network`, () => checkScopedName('network', network))
  checkBandwidthLimit(`${path}.limit_bits_per_second`, nic.limitBitsPerSecond)

  if (macAddress !== '' && !MAC.test(macAddress)) {
    refuseField(
      `${path}.mac_address`,
      `"${macAddress.slice(0, 80)}" is not a MAC address such as "52:54:00:12:34:56"`,
    )
  }

  // The lowest bit of the first octet marks a multicast address.
  if (macAddress !== '' && Number.parseInt(macAddress.slice(0, 2), 16) % 2 === 1) {
    refuseField(`${path}.mac_address`, `${macAddress} is a multicast address`)
  }

  if (macAddress === '00:00:00:00:00:00') {
    refuseField(`${path}.mac_address`, 'must not be all zeros; omit it to have one assigned')
  }

  const families = ipAddresses.map((address, index) => {
    const family = isIP(address)
    if (family === 0) {
      refuseField(
        `${path}.ip_addresses[${index}]`,
        `"${address.slice(0, 80)}" is not an IP address`,
      )
    }

    return family
  })

  if (new Set(families).size !== families.length) {
    refuseField(`${path}.ip_addresses`, 'at most one address of each family is possible')
  }
}

/** Validates a create request and builds its command, with a UID for each new volume. */
export function createVirtualMachineCommand(
  admission: Admission,
  actor: string,
  request: NamedRequest & OwnedRequest,
  spec: VirtualMachineSpec,
): CommandOf<'CreateVirtualMachine'> {
  checkScopedName('VM', request.name)

  const admitted = admitVmSpec(request.name, spec)
  const newDisks = admitted.disks.filter(({ source }) => source.type === 'NewVolume')

  // `admitNamed` and `admitOwner` return the request's validated metadata. `admission.plain` wraps
  // the fields in a command without checking them further.
  return admission.plain('CreateVirtualMachine', actor, {
    ...admitNamed(request),
    ...admitOwner(request),
    spec: admitted,
    volumeUids: newDisks.map(() => admission.uuid()),
  })
}

/** Validates an update request and builds its command. */
export function updateVirtualMachineCommand(
  admission: Admission,
  actor: string,
  request: CommandFields<'UpdateVirtualMachine'>,
): CommandOf<'UpdateVirtualMachine'> {
  const { expectedResourceVersion, name, runPolicy, spec } = request
  if (spec && runPolicy) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      'run_policy: cannot be combined with spec, which has its own run policy',
    )
  }

  if (spec && expectedResourceVersion === 0) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      'expected_resource_version: is required when replacing the whole spec',
    )
  }

  const admitted = spec && { spec: admitVmSpec(name, spec) }
  if (request.kubernetes) admitKubernetesObject(request.kubernetes)

  // `admission.plain` wraps the fields in a command without checking them further.
  return admission.plain('UpdateVirtualMachine', actor, { ...request, ...admitted })
}
