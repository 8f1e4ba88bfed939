/**
 * Defines the guest settings that a KubeVirt VM needs beyond what the coordinator stores, such as
 * PersistentVolumeClaims and network attachments.
 */
import type { InterfaceModel } from '@keelson/shared/api'
import type { OwnerReference } from '../../api-server/index.ts'

/** A disk as the guest sees it. */
export interface GuestDisk {
  /** Unique within the VM. */
  readonly name: string
  /** PersistentVolumeClaim with its data. */
  readonly claim: string
  readonly isOptical?: boolean
  readonly isReadOnly?: boolean
  readonly sectorSizeBytes?: number | undefined
  /** Whether it was added while the guest ran. */
  readonly isHotplugged?: boolean
  /** "virtio", "scsi" or "sata"; absent leaves it to the preference. */
  readonly bus?: string
  /** 1 is tried first; absent takes its place in the list. */
  readonly bootOrder?: number
}

/** A network that a guest is plugged into. */
export interface GuestNetwork {
  /** Name of the interface. */
  readonly name: string
  /** NetworkAttachmentDefinition of its namespace. */
  readonly network: string
  /** Empty lets KubeVirt choose. */
  readonly macAddress?: string
  readonly model?: InterfaceModel | undefined
}

export interface Guest {
  readonly namespace: string
  /** Name of its VirtualMachine. */
  readonly name: string
  /** Whose deletion removes it too. */
  readonly owner?: OwnerReference
  /** By these a Service finds it. */
  readonly labels: Readonly<Record<string, string>>
  /** An instance type that KubeVirt has; without one CPUs and memory are written out. */
  readonly instanceType?: string
  /** A preference that KubeVirt has. */
  readonly preference?: string
  /** CPU model that was asked for besides the type. */
  readonly cpuModel?: string
  /** Number of CPU sockets; 1 by default. */
  readonly sockets?: number
  /** The firmware UUID; cloud-init runs again when it changes. */
  readonly uuid: string
  /** What boots it, in KubeVirt's words. */
  readonly bootloader?: { readonly bios: object } | { readonly efi: { secureBoot: boolean } }
  readonly disks: readonly GuestDisk[]
  /**
   * Resource names of its host devices, one entry per device, excluding those of its instance type.
   */
  readonly devices: readonly string[]
  /** Besides the network of pods, or instead of it if one is called "default". */
  readonly networks: readonly GuestNetwork[]
  /** Secret with the user data of cloud-init. */
  readonly cloudInit?: string
  /** That Secret also configures `networks`, which then replace the pod network. */
  readonly hasNetworkData?: boolean
  /** Secret with the public keys of those who may log in. */
  readonly sshKeys?: string
}
