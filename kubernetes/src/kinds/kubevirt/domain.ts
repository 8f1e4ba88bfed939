/** Builds the CPUs, memory and devices of a KubeVirt domain spec. */
import {
  type ComputeDemand,
  ConfidentialMode,
  CpuPolicy,
  InterfaceModel,
  NumaPolicy,
} from '@keelson/shared/api'
import type { Guest, GuestDisk, GuestNetwork } from './guest.ts'
import type { DiskDevice } from './objects.ts'

const MIB = 2n ** 20n
const GIB = 2n ** 30n

/** Hyper-V enlightenments and timers, as with libvirt. KubeVirt has no clock in the node's zone. */
export const WINDOWS_DOMAIN_SETTINGS = {
  features: {
    acpi: {},
    apic: {},
    hyperv: {
      relaxed: {},
      vapic: {},
      spinlocks: { spinlocks: 8191 },
      vpindex: {},
      runtime: {},
      synic: {},
      synictimer: {},
      reset: {},
      ipi: {},
    },
  },
  clock: {
    utc: {},
    timer: {
      rtc: { tickPolicy: 'catchup' },
      pit: { tickPolicy: 'delay' },
      hpet: { present: false },
      hyperv: {},
    },
  },
} as const

/** CPUs and memory, for a VM whose type KubeVirt does not know. */
export function domainResources(compute: ComputeDemand, sockets = 1) {
  const { cpuFeatures, cpuModel, hugepageSizeBytes, memoryBytes, vcpus } = compute
  const isDedicated = compute.cpuPolicy === CpuPolicy.CPU_POLICY_DEDICATED
  const hasPages = hugepageSizeBytes > 0n

  // KubeVirt shows a guest its NUMA nodes only if CPUs and huge pages are its own.
  const seesNodes = isDedicated && hasPages && compute.numaPolicy !== NumaPolicy.NUMA_POLICY_ANY
  return {
    cpu: {
      sockets,
      cores: vcpus / sockets,
      threads: 1,
      ...(cpuModel && { model: cpuModel }),
      ...(cpuFeatures.length > 0 && { features: cpuFeatures.map((name) => ({ name })) }),
      ...(isDedicated && { dedicatedCpuPlacement: true }),
      ...(compute.isolateEmulatorThread && { isolateEmulatorThread: true }),
      ...(seesNodes && { numa: { guestMappingPassthrough: {} } }),
    },
    memory: {
      guest: `${memoryBytes / MIB}Mi`,
      ...(hasPages && { hugepages: { pageSize: hugepageSizeBytes === GIB ? '1Gi' : '2Mi' } }),
    },
    ...launchSecurity(compute),
  }
}

function launchSecurity({ confidentialMode }: ComputeDemand) {
  if (confidentialMode === ConfidentialMode.CONFIDENTIAL_MODE_SEV) {
    return { launchSecurity: { sev: {} } }
  }

  if (confidentialMode === ConfidentialMode.CONFIDENTIAL_MODE_SEV_ES) {
    return { launchSecurity: { sev: { policy: { encryptedState: true } } } }
  }

  return {}
}

const NOT_ASKED_FOR: ReadonlySet<ConfidentialMode> = new Set([
  ConfidentialMode.CONFIDENTIAL_MODE_SEV_SNP,
  ConfidentialMode.CONFIDENTIAL_MODE_TDX,
])

/** Why KubeVirt cannot be asked for such a VM; undefined if it can. */
export function whyUnsupportedByKubeVirt({
  confidentialMode,
  devices,
}: ComputeDemand): string | undefined {
  if (NOT_ASKED_FOR.has(confidentialMode)) {
    return 'memory encryption with SEV-SNP or TDX is not supported with KubeVirt yet'
  }

  const nameless = devices.find(({ resource }) => resource === '')
  if (!nameless) return undefined
  return (
    `KubeVirt assigns devices by resource name, and ${nameless.pciId} has none; request it by ` +
    'resource name'
  )
}

/** Disks, interfaces and what else the guest has. */
export function domainDevices({ headless, tpm }: ComputeDemand, guest: Guest) {
  const cloudInit = guest.cloudInit ? [{ name: 'cloudinitdisk', disk: { bus: 'virtio' } }] : []
  const disks = guest.disks.map((disk, index) => ({
    ...diskDevice(disk, guest),
    bootOrder: disk.bootOrder ?? index + 1,
  }))

  return {
    disks: [...disks, ...cloudInit],
    interfaces: [...podNetwork(guest), ...guest.networks].map(({ macAddress, model, name }) => ({
      name,
      bridge: {},
      ...(model === InterfaceModel.INTERFACE_MODEL_E1000E && { model: 'e1000e' }),
      ...(macAddress && { macAddress }),
    })),
    ...(guest.devices.length > 0 && {
      gpus: guest.devices.map((deviceName, index) => ({ name: `gpu${index + 1}`, deviceName })),
    }),
    ...(headless && { autoattachGraphicsDevice: false }),
    ...(tpm && { tpm: {} }),
  }
}

/** The network of pods, unless another one takes its place. */
export function podNetwork({ hasNetworkData, networks }: Guest): readonly GuestNetwork[] {
  const name = 'default'
  const isReplaced = hasNetworkData || networks.some((one) => one.name === name)
  return isReplaced ? [] : [{ name, network: '' }]
}

/** Longest serial number that guests show. */
const SERIAL = 20

/** Precedes a disk's name in the names of its device and volume. */
export const DISK_DEVICE_PREFIX = 'disk-'

/** The device of a disk, without its boot order. */
export function diskDevice(disk: GuestDisk, { preference }: Guest): DiskDevice {
  const { isOptical, isReadOnly, name, sectorSizeBytes } = disk
  const bus = disk.bus ?? (isOptical ? 'sata' : preference ? undefined : 'virtio')
  const device = { ...(bus && { bus }), ...(isReadOnly && { readonly: true }) }
  return {
    name: DISK_DEVICE_PREFIX + name,
    ...(isOptical ? { cdrom: device } : { disk: device, serial: name.slice(0, SERIAL) }),
    ...(sectorSizeBytes && {
      blockSize: { custom: { logical: sectorSizeBytes, physical: sectorSizeBytes } },
    }),
  }
}
