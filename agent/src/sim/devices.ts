/** Generates the disks, NICs and PCI devices of a simulated node. */
import type {
  DiskFacts,
  NetworkLink,
  NicFacts,
  PciFacts,
  PhysicalDisk,
} from '@keelson/shared/model'
import type { Rng } from '@keelson/shared/runtime'
import type { ServerModel, ServerModelDisks } from './server-models.ts'

/** 0, 1, … up to `count` numbers. */
export function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}

/** A serial number as makers print them. */
export function fakeSerialNumber(rng: Rng, length = 7): string {
  return rng.uuid().replaceAll('-', '').slice(0, length).toUpperCase()
}

/** The disks; those without the system are free. */
export function simulateDisks({ cpu, disks }: ServerModel, rng: Rng): DiskFacts {
  const taken = { nvme: 0, scsi: 0 }
  const all = disks.flatMap((kind) =>
    range(kind.count).map(() =>
      kind.transport === 'NVME'
        ? inventDisk(`nvme${taken.nvme++}n1`, kind, rng)
        : inventDisk(scsiName(taken.scsi++), kind, rng),
    ),
  )

  return {
    disks: inBays(
      all.sort((a, b) => (a.kernelName < b.kernelName ? -1 : 1)),
      cpu.sockets,
    ),
  }
}

/** The disk with the system is inside, the others are in bays, shared out over the sockets. */
function inBays(disks: readonly PhysicalDisk[], sockets: number): PhysicalDisk[] {
  const outside = disks.filter(({ usage }) => usage !== 'OS')
  return disks.map((disk) => {
    const slot = outside.indexOf(disk)
    if (slot < 0) return disk

    const numaNode = Math.floor((slot * sockets) / outside.length)
    const bay = { enclosure: '', slot: String(slot), locatable: true }
    return { ...disk, bay, ...(disk.transport === 'NVME' && { numaNode }) }
  })
}

/** "sda" to "sdz", then "sdaa". */
function scsiName(index: number): string {
  const letter = String.fromCharCode(97 + (index % 26))
  return index < 26 ? `sd${letter}` : `sda${letter}`
}

function inventDisk(kernelName: string, kind: ServerModelDisks, rng: Rng): PhysicalDisk {
  const { firmware, hasPools, hasSystem, model, rpm, sizeBytes, transport } = kind
  const own = fakeSerialNumber(rng, 12)
  return {
    uid: `${model.replaceAll(' ', '_')}_${own}`,
    identity: 'SERIAL',
    kernelName,
    paths: [{ kernelName }],
    links: [],
    model,
    serial: own,
    wwid: `eui.${rng.hex(8)}`,
    firmware,
    transport,
    sizeBytes,
    logicalBlockBytes: 512,
    physicalBlockBytes: 4096,
    rotational: rpm !== undefined,
    ...(rpm !== undefined && { rpm }),
    discard: rpm === undefined,
    volatileWriteCache: false,
    zoning: 'NONE',
    removable: false,
    readOnly: false,
    partitions: [],
    holders: [],
    usage: 'FREE',
    signature: '',
    ...(hasPools && { usage: 'FOREIGN', signature: 'xfs', mountPoint: '/pool' }),
    ...(hasSystem && { usage: 'OS', signature: 'gpt', mountPoint: '/' }),
  }
}

/** The ports with what they are, in order of their names. */
function portsOf({ ports }: ServerModel) {
  return ports.flatMap((kind, adapter) =>
    range(kind.count).map((port) => ({
      kind,
      hasCable: port < 2,
      pciAddress: `0000:${31 + adapter}:00.${port}`,
    })),
  )
}

/** The ports, of which two of each kind have a cable, and the bonds that these are in. */
export function simulateNics(shape: ServerModel, rng: Rng, node: string): NicFacts {
  const ports = inventPorts(shape, rng, node)
  const bonds = Map.groupBy(
    ports.filter(({ master }) => master !== undefined),
    ({ master }) => master!,
  )

  return { links: [...[...bonds].map(([name, slaves]) => bondOf(name, slaves)), ...ports] }
}

/** Each port with a cable ends at a switch of its own in the rack. */
function inventPorts(shape: ServerModel, rng: Rng, node: string): readonly NetworkLink[] {
  const [, rack = 'a', unit = '1'] = /([a-z])-(\d+)$/.exec(node) ?? []
  return portsOf(shape).map(({ hasCable, kind, pciAddress }, index) => {
    const { deviceId, driver, firmware, speedMbps, vendorId } = kind
    const mac = `02:${rng.hex(5).match(/../g)!.join(':')}`
    return {
      name: `eno${index + 1}`,
      kind: 'PHYSICAL',
      mac,
      permanentMac: mac,
      mtu: speedMbps > 1_000 ? 9_000 : 1_500,
      adminUp: true,
      carrier: hasCable,
      operstate: hasCable ? 'up' : 'down',
      ...(hasCable && { speedMbps, duplex: 'FULL' as const }),
      pciAddress,
      numaNode: 0,
      driver,
      firmware,
      vendorId,
      deviceId,
      ...(hasCable && {
        master: `bond${shape.ports.indexOf(kind)}`,
        neighbour: {
          chassisId: `44:38:39:00:${rack.charCodeAt(0).toString(16)}:0${index + 1}`,
          systemName: `tor-${rack}-${index + 1}`,
          portId: `Ethernet${Number(unit)}/1`,
          maxFrameBytes: 9_216,
        },
      }),
    }
  })
}

function bondOf(name: string, [first, ...others]: readonly NetworkLink[]): NetworkLink {
  const speedMbps = (first?.speedMbps ?? 0) * (1 + others.length)
  const slaves = [first, ...others].flatMap((link) => link?.name ?? [])
  return {
    name,
    kind: 'BOND',
    mac: first?.mac ?? '',
    mtu: first?.mtu ?? 1_500,
    adminUp: true,
    carrier: true,
    operstate: 'up',
    speedMbps,
    duplex: 'FULL',
    bond: { slaves, mode: '802.3ad', lacpRate: 'fast', transmitHashPolicy: 'layer3+4' },
  }
}

/** The adapters behind the ports. */
export function simulatePci(shape: ServerModel): PciFacts {
  return {
    devices: portsOf(shape).map(({ kind, pciAddress }, index) => ({
      address: pciAddress,
      class: '0x020000',
      vendorId: kind.vendorId,
      deviceId: kind.deviceId,
      driver: kind.driver,
      iommuGroup: 40 + index,
      numaNode: 0,
    })),
    iommu: true,
    gpus: [],
  }
}
