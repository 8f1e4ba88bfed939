/** What an import needs to know about a server and its VMs. */
import type { DiskReader } from './segments.ts'

/** A disk image, as the VM's configuration names it. */
export interface ImageRef {
  /** A path, a Proxmox volume ID, a volume of a libvirt pool, or the key of a vSphere disk. */
  readonly name: string
  readonly pool?: string | undefined
  /** Never probed, because a guest can write any header to its raw disk. */
  readonly format: string
  /** The backing files that the configuration declares, if it does. */
  readonly backingFiles?: readonly string[] | undefined
}

/** A disk image, as qemu-img on the server opens it. */
export interface ImageLocation {
  readonly path: string
  readonly format: string
}

/** A hard disk, or a drive with a CD image. */
export interface SourceDisk {
  /** Such as "scsi0" or "vda". */
  readonly name: string
  readonly bus: string
  /** The model of an emulated SCSI controller, such as "pvscsi"; undefined for virtio-scsi. */
  readonly controller: string | undefined
  /** The logical sector size, in which the guest's partition table counts. */
  readonly sectorSizeBytes: number
  readonly isCd: boolean
  readonly isReadOnly: boolean
  /** Lower boots first; infinite for a disk that is no boot device. */
  readonly bootOrder: number
  readonly image: ImageRef
  /** Why it cannot be read. */
  readonly problem?: string | undefined
}

/** Something other than a disk or CD image that the VM boots from. */
export interface OtherBootDevice {
  /** Such as "the passed-through device hostpci0". */
  readonly description: string
  readonly bootOrder: number
  readonly isNetwork: boolean
}

/** A network interface. */
export interface SourceInterface {
  readonly name: string
  /** A bridge, a libvirt network, a host interface or a port group. */
  readonly bridge: string
  /** A port group has one VLAN, so its name is enough for `--map-network`. */
  readonly isPortGroup?: boolean
  /** The guest has a virtio driver, although its adapter is another. */
  readonly prefersVirtio?: boolean
  readonly vlan: number | undefined
  readonly macAddress: string
  readonly model: string
  readonly isConnected: boolean
  /** The guest's static addresses, as far as the server knows them. */
  readonly ipAddresses: readonly string[]
  readonly limitBitsPerSecond?: number | undefined
}

/** The values of `--firmware`. */
export type FirmwareKind = 'bios' | 'uefi' | 'uefi-secure-boot'

/** A VM's configuration. */
export interface SourceVm {
  /** Empty if it has none. */
  readonly uuid: string
  readonly notes?: string
  readonly vcpus: number
  readonly memoryBytes: number
  /** The UEFI variables have the last word on Secure Boot. */
  readonly firmware: FirmwareKind
  readonly uefiVariables: ImageRef | undefined
  readonly hasTpm: boolean
  readonly tpmState: ImageRef | undefined
  readonly isWindows: boolean
  /** Windows before Vista has no AHCI driver. */
  readonly lacksAhci: boolean
  /** False if the server does not know. */
  readonly isLinux: boolean
  readonly hasLocalClock: boolean
  readonly isQ35: boolean
  readonly startsAtBoot: boolean
  /** In the order of their addresses. */
  readonly disks: readonly SourceDisk[]
  readonly interfaces: readonly SourceInterface[]
  readonly otherBootDevices: readonly OtherBootDevice[]
  /** What may keep the guest from booting, in this server's terms. */
  readonly bootRisks: readonly string[]
  /** What the new VM will lack, in this server's terms. */
  readonly omissions: readonly string[]
  /** Why it cannot be imported. */
  readonly problems: readonly string[]
}

/** A VM in the server's list. */
export interface ListedVm {
  /** The VMID, libvirt's UUID, or vSphere's object ID. */
  readonly id: string
  readonly name: string
}

/** A server. No method changes a VM or its data. */
export interface SourceServer {
  list(): Promise<readonly ListedVm[]>
  describe(id: string): Promise<SourceVm>
  /** Why the VM's disks are not at rest, and what to do; undefined if it is shut down. */
  whyNotStopped(id: string): Promise<string | undefined>
  /** A disk of the VM. It is readable until the options' `cleanup` is disposed. */
  open(id: string, image: ImageRef, options: OpenOptions): Promise<DiskReader>
  /** The start of a variable store or of a TPM's state; empty if the file does not exist. */
  readFirmware(image: ImageRef, options: OpenOptions): Promise<Buffer>
}

/** How to open an image. */
export interface OpenOptions {
  readonly cleanup: AsyncDisposableStack
  /** Reads although the VM may be writing. */
  readonly isWarm: boolean
}

/** A server whose images qemu-img reads over SSH. */
export interface QemuServer extends Omit<SourceServer, 'open' | 'readFirmware'> {
  /** The image is readable until `cleanup` is disposed. */
  locate(image: ImageRef, cleanup: AsyncDisposableStack): Promise<ImageLocation>
}
