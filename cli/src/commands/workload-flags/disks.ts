/** Flags for a VM's disks, on new or existing volumes. */
import { DiskBus, TieBreakerMode, type VirtualMachineDisk, VolumeSpec } from '@keelson/shared/api'
import { checkName, checkScopedName, localName, parseSizeInput } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { repeated } from '../../verb/index.ts'

const BUSES: ReadonlyMap<string, DiskBus> = new Map([
  ['virtio', DiskBus.DISK_BUS_VIRTIO],
  ['scsi', DiskBus.DISK_BUS_SCSI],
  ['sata', DiskBus.DISK_BUS_SATA],
  ['firmware', DiskBus.DISK_BUS_FIRMWARE],
])

/** The bus of a word; a usage error for an unknown one. */
export function parseBus(word: string): DiskBus {
  const bus = BUSES.get(word)
  if (bus === undefined) throw usageError(`"${word}" is not a disk bus; use virtio, scsi or sata`)
  return bus
}

/** A disk to be made, before it has a name. */
export interface NewDiskRequest {
  readonly name: string
  readonly keep: boolean
  readonly spec: VolumeSpec
  readonly bus?: DiskBus
}

/** A volume to be used. */
export interface ExistingVolumeRequest {
  readonly volume: string
  readonly readOnly: boolean
  /** A read-only SATA disk is a CD-ROM. */
  readonly bus: DiskBus
  readonly sectorSizeBytes?: number | undefined
}

/** Disks in the order of the guest: new ones first. */
export const diskFlags = {
  disk: repeated(
    'size[,…]',
    'add a disk on a new volume: size, then optional name=, replicas=, class=, pool=, keep; may be repeated',
    parseDisk,
  ),
  volume: repeated(
    'name[,ro|cd][,bus=…]',
    'attach an existing volume; add ro for read-only, cd for a CD-ROM, bus=virtio|scsi|sata, or sector-size=4096; may be repeated',
    (value): ExistingVolumeRequest => {
      const [option = '', bus] = /,bus=([^,]*)/.exec(value) ?? []
      const [sectorOption = '', sectorSize] = /,sector-size=([^,]*)/.exec(value) ?? []
      if (sectorSize !== undefined && !['512', '4096'].includes(sectorSize)) {
        throw usageError(`"${value}": sector-size must be 512 or 4096`)
      }

      const [volume = '', mode, ...rest] = value
        .replace(option, '')
        .replace(sectorOption, '')
        .split(',')
      if (rest.length > 0 || ![undefined, 'ro', 'cd'].includes(mode)) {
        throw usageError(`"${value}" is not name or name,ro or name,cd`)
      }

      if (mode === 'cd' && (bus ?? 'sata') !== 'sata') {
        throw usageError(`"${value}": a CD-ROM is always on the SATA bus`)
      }

      const usual = mode === 'cd' ? DiskBus.DISK_BUS_SATA : DiskBus.DISK_BUS_UNSPECIFIED
      return {
        volume: checkScopedName('volume', volume),
        readOnly: mode !== undefined,
        bus: bus === undefined ? usual : parseBus(bus),
        sectorSizeBytes: Number(sectorSize) || undefined,
      }
    },
    { complete: 'volume' },
  ),
} as const

/** The disks; those without a name are called root, then disk1, disk2, … */
export function disksOf(
  made: readonly NewDiskRequest[],
  used: readonly ExistingVolumeRequest[],
  firstIndex = 0,
): VirtualMachineDisk[] {
  return [
    ...made.map(
      ({ bus = DiskBus.DISK_BUS_UNSPECIFIED, keep, name, spec }, index): VirtualMachineDisk => {
        const value = { name: '', spec, keep }
        const called = name || defaultName(firstIndex + index)
        return { name: called, source: { $case: 'newVolume', value }, bus, readOnly: false }
      },
    ),
    ...used.map(
      ({ bus, volume, readOnly, sectorSizeBytes }): VirtualMachineDisk => ({
        name: localName(volume),
        source: { $case: 'volume', value: volume },
        readOnly,
        bus,
        sectorSizeBytes,
      }),
    ),
  ]
}

function defaultName(index: number): string {
  return index === 0 ? 'root' : `disk${index}`
}

function parseDisk(value: string): NewDiskRequest {
  const [size = '', ...options] = value.split(',')
  const given = new Map(
    options.map((option): [string, string] => {
      const [key = '', text = ''] = option.split('=', 2)
      return [key, text]
    }),
  )

  const take = (key: string) => {
    const found = given.get(key) ?? ''
    given.delete(key)
    return found
  }

  const keep = given.has('keep')
  given.delete('keep')

  const name = take('name')
  const bus = given.has('bus') ? parseBus(take('bus')) : DiskBus.DISK_BUS_UNSPECIFIED
  const replicas = Number(take('replicas') || 0)
  if (!Number.isInteger(replicas) || replicas > 8) {
    throw usageError(`"${value}": replicas is not a whole number from 1 to 8`)
  }

  const spec = VolumeSpec.fromPartial({
    sizeBytes: BigInt(parseSizeInput(size, 'capacity')),
    storageClass: take('class'),
    pool: take('pool'),
    replicas,
    tieBreakerMode: TieBreakerMode.TIE_BREAKER_MODE_UNSPECIFIED,
  })

  const [unknown] = given.keys()
  if (unknown !== undefined) throw usageError(`"${value}": unknown disk option "${unknown}"`)
  return { name: name === '' ? '' : checkName('disk', name), keep, spec, bus }
}
