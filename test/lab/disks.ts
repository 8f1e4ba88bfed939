/** A guest's disks: sparse files on the host, attached as several device types. */
import { open } from 'node:fs/promises'

/** A disk that can be used up, yanked and put back. */
export interface DiskSpec {
  /** A few letters and digits; the serial number is "HOST-NAME". */
  readonly name: string
  readonly sizeBytes: number
  /** How it is attached; default virtio. Only a server has a SATA and a RAID controller. */
  readonly bus?: 'virtio' | 'scsi' | 'nvme' | 'sata' | 'raid'
  /** What the device says it is, in QEMU's words; default: ours, with our serial number. */
  readonly identity?: Readonly<Record<string, string | number>> & { readonly serial: string }
}

const CONTROLLERS: Partial<Record<NonNullable<DiskSpec['bus']>, string>> = {
  scsi: 'scsi.0',
  sata: 'sata.0',
  raid: 'raid.0',
}

const DEVICES = {
  virtio: { driver: 'virtio-blk-pci', link: (serial: string) => `virtio-${serial}` },
  scsi: { driver: 'scsi-hd', link: (serial: string) => `scsi-0QEMU_QEMU_HARDDISK_${serial}` },
  nvme: { driver: 'nvme', link: (serial: string) => `nvme-QEMU_NVMe_Ctrl_${serial}` },
  sata: { driver: 'ide-hd', link: (serial: string) => `ata-QEMU_HARDDISK_${serial}` },
  raid: { driver: 'scsi-hd', link: (serial: string) => `scsi-0QEMU_QEMU_HARDDISK_${serial}` },
} as const

/** A gibibyte. */
export const GiB = 1024 ** 3

/** Three ordinary disks, one NVMe and one SCSI disk. */
export const DEFAULT_DISKS: readonly DiskSpec[] = [
  { name: 'd1', sizeBytes: 4 * GiB },
  { name: 'd2', sizeBytes: 4 * GiB },
  { name: 'd3', sizeBytes: 4 * GiB },
  { name: 'nvme', sizeBytes: 4 * GiB, bus: 'nvme' },
  { name: 'scsi', sizeBytes: 4 * GiB, bus: 'scsi' },
]

/** Path of a disk in the guest, the same over reboots. */
export function diskPath(host: string, { name, bus = 'virtio', identity }: DiskSpec): string {
  // QEMU reads the number as it is written in JSON, which may round it.
  if (typeof identity?.wwn === 'number') {
    return `/dev/disk/by-id/wwn-0x${BigInt(JSON.stringify(identity.wwn)).toString(16)}`
  }

  return `/dev/disk/by-id/${DEVICES[bus].link(identity?.serial ?? `${host}-${name}`)}`
}

/** Makes an empty file for a disk, or leaves the one that is there. */
export async function createDiskFile(path: string, sizeBytes: number): Promise<void> {
  const file = await open(path, 'a')
  await file.truncate(sizeBytes)
  await file.close()
}

/**
 * The two objects QEMU wants for a disk, for its command line and for its protocol alike: where the
 * bytes are, and what the guest sees.
 */
export function diskObjects(host: string, spec: DiskSpec, file: string) {
  const { name, bus = 'virtio', identity } = spec
  return {
    backend: {
      driver: 'raw',
      'node-name': `file-${name}`,
      discard: 'unmap',
      // What the guest flushed is safe in the machine's cache, which a power cut of the guest does
      // not touch. Nothing is gained by waiting for the machine's own disk.
      cache: { 'no-flush': true },
      file: { driver: 'file', filename: file, discard: 'unmap', cache: { 'no-flush': true } },
    },
    device: {
      driver: DEVICES[bus].driver,
      id: `disk-${name}`,
      drive: `file-${name}`,
      serial: `${host}-${name}`,
      ...(CONTROLLERS[bus] && { bus: CONTROLLERS[bus] }),
      ...identity,
    },
  }
}
