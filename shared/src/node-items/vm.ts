/**
 * Defines the schemas of a libvirt VM in a node's desired state and status reports. Its strings end
 * up in paths and XML.
 */

import * as v from 'valibot'
import { type Infer, integer, text } from './fields.ts'
import { migrationOrder } from './migration.ts'
import { diskCopyOrder, diskCopyStatus } from './volume-copy.ts'

/** XML cannot represent most control characters. */
const label = text('name', /^\P{Cc}{1,253}$/u)

const uuid = text('UUID', /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/)

/** For reads and writes together; 0 for no limit. */
const diskLimits = v.object({ iops: integer(0), bytesPerSecond: integer(0) })

/** What the guest would notice if it changed. Nodes report it, and get it back in the spec. */
const layout = v.object({
  machineType: text('machine type', /^[\w.-]{1,64}$/),
  /** The PCIe root port of each device, by keys such as "disk/VOLUME" and "interface/MAC". */
  pciBuses: v.record(v.string(), integer(1, 255)),
  /** libvirt's name for each disk, which sets its SCSI or SATA address, by "disk/VOLUME". */
  diskTargets: v.record(v.string(), text('disk target', /^[sv]d[a-z]{1,3}$/)),
})

/** Cloud-init data and firmware state are disks, so that an agent without them refuses the VM. */
const disk = v.object({
  /** The serial number that the guest sees. */
  name: label,
  volume: text('volume name', /^[a-z\d][a-z\d._-]{0,252}$/i),
  /** "Firmware" is the volume for the TPM state and the UEFI variables. */
  bus: v.picklist(['Virtio', 'Scsi', 'Sata', 'Firmware']),
  isReadOnly: v.boolean(),
  /** Absent for 512. */
  sectorSizeBytes: v.optional(v.literal(4096)),
  /** Cloud-init files by name. The node builds this disk itself. */
  files: v.optional(v.record(text('file name', /^[a-z\d-]{1,32}$/), v.string())),
  limits: v.optional(diskLimits),
})

const networkInterface = v.object({
  name: label,
  macAddress: text('unicast MAC address', /^[\da-f][02468ace](:[\da-f]{2}){5}$/i),
  bridge: text('bridge name', /^(?!\.{1,2}$)[^\s/:\p{Cc}]{1,15}$/u),
  /** UID of its port item; "" on a plain bridge. */
  port: text('port UID', /^[\w.:-]{0,253}$/),
  /** 0 uses the bridge's MTU. */
  mtuBytes: v.union([v.literal(0), integer(68, 65_535)]),
  /** Absent for virtio-net. */
  model: v.optional(v.literal('E1000e')),
})

const spec = v.object({
  name: label,
  /** Whether it should run now. */
  isRunning: v.boolean(),
  /** Whether it restarts after it has stopped by itself. */
  restarts: v.picklist(['Always', 'OnFailure', 'Never']),
  vcpus: integer(1, 4096),
  memoryBytes: integer(2 ** 20),
  /** "host-model", or a model that libvirt knows. */
  cpuModel: text('CPU model', /^[\w.+-]{1,64}$/),
  /** 0 for ordinary pages. */
  hugepageSizeBytes: v.union([v.literal(0), v.pipe(integer(4096), v.multipleOf(1024))]),
  /** Absent for BIOS. */
  firmware: v.optional(v.picklist(['Uefi', 'UefiSecureBoot'])),
  /** The host CPU of each vCPU, followed by any for the emulator; empty for shared CPUs. */
  cpuIds: v.array(integer(0, 65_535)),
  /** PCI devices to pass through. */
  devices: v.array(text('PCI address', /^([\da-f]{4,8}:)?[\da-f]{2}:[01][\da-f]\.[0-7]$/i)),
  /** In boot order. */
  disks: v.pipe(
    v.array(disk),
    v.checkItems(
      ({ volume }, index, all) => all.findIndex((other) => other.volume === volume) === index,
      ({ input }) => `attaches volume ${input.volume} twice`,
    ),
  ),
  /** The firmware does not fall back to the other disks. */
  bootsFirstDiskOnly: v.optional(v.boolean()),
  interfaces: v.array(networkInterface),
  /** How long a shutdown may take before the VM is powered off. */
  stopSeconds: integer(0, 86_400),
  /** Generation of the VM's record, which the status reports back. */
  generation: v.optional(integer(0)),
  /** Number of requested starts; raising it restarts the VM. Default: 0. */
  starts: v.optional(integer(0)),
  /** A higher priority starts earlier after a boot and is OOM-killed later. Default: 0. */
  priority: v.optional(integer()),
  /** It is not its turn to start. Names the VM that comes first, or is "" if that is undecided. */
  startsAfter: v.optional(v.string()),
  hasTpm: v.optional(v.boolean()),
  /** The host NUMA nodes that it is bound to, in equal parts and in the order of the vCPUs. */
  numaNodes: v.optional(v.pipe(v.array(integer(0, 1023)), v.minLength(1))),
  isWindows: v.optional(v.boolean()),
  /** It has no display adapter. */
  isHeadless: v.optional(v.boolean()),
  /** From version 2, vCPUs are sockets and virtio-net has several queues. Default: 1. */
  hardwareVersion: v.optional(integer(1)),
  diskCopy: v.optional(diskCopyOrder),
  generationId: v.optional(uuid),
  /** Absent for the VM's UID. */
  smbiosUuid: v.optional(uuid),
  layout: v.optional(layout),
  move: v.optional(migrationOrder),
  /** The setting `vm.failover-after`; absent if it was never changed. */
  failover: v.optional(v.object({ afterMs: integer(1_000), revision: integer(0) })),
  /** The VM has failed over from a node that does not know it yet, and may start it again. */
  takeover: v.optional(v.object({ at: v.number(), delayMs: v.number() })),
})

/** "Arriving": the guest still runs on the migration source. */
const state = v.picklist([
  'Starting',
  'Running',
  'Migrating',
  'Arriving',
  'Stopping',
  'Stopped',
  'Failed',
])

/** The parts of its node that a running guest is tied to, whatever its spec says by now. */
const binding = v.object({
  cpuIds: v.array(integer(0, 65_535)),
  numaNodes: v.array(integer(0, 1023)),
  /** PCI addresses. */
  devices: v.array(v.string()),
})

const status = v.object({
  state: v.optional(state),
  /** When the running guest was started, in epoch milliseconds. */
  startedAt: v.optional(v.number()),
  /** The node that has taken the guest over. */
  movedTo: v.optional(v.string()),
  /** The `id` of the migration that has failed. */
  gaveUp: v.optional(v.string()),
  /** Why the agents relay the current migration; absent if QEMU sends the memory directly. */
  relayReason: v.optional(v.string()),
  diskCopy: v.optional(diskCopyStatus),
  /** The revision of `failover` that the node's watchdog enforces. */
  failoverRevision: v.optional(integer(0)),
  /** The removal that an Absent report confirms; 0 if that had no ID. */
  removalId: v.optional(integer(0)),
  /** The spec's generation, once it is fully applied. */
  generation: v.optional(integer(0)),
  layout: v.optional(layout),
  /** Reported with the layout; absent if the guest is not tied to its node. */
  binding: v.optional(binding),
  /** Of the running guest, in libvirt's names; empty for host-passthrough. */
  cpuFeatures: v.optional(v.array(v.string())),
  /** From the guest agent. */
  addresses: v.optional(
    v.array(v.object({ interface: v.string(), ipAddresses: v.array(v.string()) })),
  ),
})

const removal = v.object({
  /** The node repeats it when it reports the VM as Absent. */
  removalId: v.optional(integer(0)),
  /** The VM leaves all nodes, so no other node can be running it. */
  isDeleted: v.optional(v.literal(true)),
  /** Shortens the grace period that the VM was last given. */
  maxStopSeconds: v.optional(v.pipe(v.number(), v.minValue(0))),
})

const summary = v.object({
  name: v.optional(v.string()),
  starts: v.optional(integer(0)),
  volumes: v.optional(v.array(v.string())),
  macAddresses: v.optional(v.array(v.string())),
})

/** The item "machine". */
export const vmItemSchemas = { noun: 'VM', spec, status, removal, summary } as const

/** A disk of a VM item. */
export type VmDiskSpec = Infer<typeof disk>
/** A network interface of a VM item. */
export type InterfaceSpec = Infer<typeof networkInterface>
/** What a VM is doing on a node. */
export type VmState = Infer<typeof state>
/** The machine type and device addresses of a VM. */
export type VmLayout = Infer<typeof layout>
/** The CPUs, NUMA nodes and PCI devices that a running guest holds. */
export type VmBinding = Infer<typeof binding>

/** The virtual hardware of new VMs. A VM keeps the version that it was created with. */
export const VM_HARDWARE_VERSION = 2

/** The physical address width that a guest needs; undefined if QEMU's 40 bits are enough. */
export function addressBitsFor(memoryBytes: number): number | undefined {
  const withDevicesBytes = memoryBytes + 64 * 2 ** 30
  if (withDevicesBytes <= 2 ** 40) return undefined

  // With an AMD CPU, QEMU moves the memory above a reserved range that ends at 1 TiB.
  return Math.ceil(Math.log2(2 ** 40 + withDevicesBytes))
}
