// Made of keelson/v1/virtual_machine.proto by `make gen`.
import { type VolumeSpec } from './volume.ts'
import { type ComputeDemand, type PlacementRules, type VolumeLocality } from './placement_demand.ts'
import { type Condition, type ObjectMeta } from './common.ts'

/** When a machine runs. The words are KubeVirt's run strategies. */
export type RunPolicy = 'Always' | 'Halted' | 'Manual' | 'RerunOnFailure' | 'Once'

/** What becomes of a machine when its host is emptied. */
export type EvictionPolicy = 'Migrate' | 'MigrateOrRestart' | 'Restart' | 'Block'

/** Life of a machine. */
export type VirtualMachinePhase = 'Pending' | 'Starting' | 'Running' | 'Migrating' | 'Stopping' | 'Stopped' | 'Failed' | 'Unknown' | 'Deleting'

/** How a guest reaches a disk. */
export type DiskBus = 'Virtio' | 'Scsi' | 'Sata' | 'Firmware'

/** What is done to the guest of a machine. */
export type PowerAction = 'Start' | 'Stop' | 'Restart'

/** A volume made together with a machine. */
export interface NewVolume {
  /** Its name; empty means the machine's name, '-', and the disk's. */
  readonly name: string
  /** What is wanted of it. */
  readonly spec: VolumeSpec
  /** Whether it stays when the machine is deleted. */
  readonly keep: boolean
}

/** A disk of a machine. */
export interface VirtualMachineDisk {
  /** DNS label; the guest sees it as the disk's serial, cut to 20 characters. */
  readonly name: string
  /** The volume behind it. */
  readonly source: { readonly type: 'Volume'; readonly volume: string } | { readonly type: 'NewVolume'; readonly newVolume: NewVolume }
  /** How the guest reaches it. */
  readonly bus: DiskBus
  /** Whether the guest may only read it. */
  readonly readOnly: boolean
}

/** A network interface of a machine. */
export interface VirtualMachineInterface {
  /** DNS label. */
  readonly name: string
  /** Network it is plugged into. */
  readonly network: string
  /** Six octets in lower-case hexadecimal with colons; empty lets the coordinator choose. */
  readonly macAddress: string
  /** Addresses it gets, at most one of each family; of a family left out, the coordinator chooses. */
  readonly ipAddresses: readonly string[]
  /**
   * Part of the links of its host that is kept for it, in bits per second; 0 for none. Only hosts with
   * so much left take the machine.
   */
  readonly reservedBitsPerSecond?: number
}

/** What cloud-init in the guest is told, besides name and addresses of the machine. */
export interface CloudInit {
  /** Public keys that may log in as the user of the image, each as a line of authorized_keys. */
  readonly sshKeys: readonly string[]
  /** Begins with "#cloud-config" or "#!", or is MIME; at most 32 KiB. Empty for none. */
  readonly userData: string
}

/** What is wanted of a machine. */
export interface VirtualMachineSpec {
  /** When it runs. */
  readonly runPolicy: RunPolicy
  /**
   * CPU, memory and devices of the guest. A change takes effect at the next start; with libvirt
   * more CPUs and memory come at once where the guest has room for them.
   */
  readonly compute: ComputeDemand
  /** Where it may live, and beside what. A change moves nothing by itself; "Compliant" tells. */
  readonly rules: PlacementRules
  /** Disks, in boot order; their names are unique within the machine. */
  readonly disks: readonly VirtualMachineDisk[]
  /** Network interfaces in the order the guest sees them; their names are unique within the machine. */
  readonly interfaces: readonly VirtualMachineInterface[]
  /** How close it is to the data of its disks. */
  readonly volumeLocality: VolumeLocality
  /** What becomes of it when its host is emptied. */
  readonly evictionPolicy: EvictionPolicy
  /** Who gets room first when not all can have it, as after the loss of a rack; higher goes first. */
  readonly priority: number
  /**
   * What the guest is told when it boots for the first time; absent for nothing. Who may see the
   * machine sees it.
   */
  readonly cloudInit?: CloudInit
}

/** What one NUMA node of a host sets aside for a machine. */
export interface NumaReservation {
  /** Number of the NUMA node on the host. */
  readonly numaNode: number
  /** Dedicated logical CPUs by the host's numbers; empty for shared ones. KubeVirt pins them. */
  readonly cpuIds: readonly number[]
  /** Memory or hugepages, in bytes. */
  readonly memoryBytes: number
}

/** A device a host gives to a machine. */
export interface DeviceReservation {
  /** Which demand of the spec it serves, by position from 0. */
  readonly demandIndex: number
  /** PCI address on the host, such as "0000:3b:00.0"; empty while KubeVirt has not chosen it. */
  readonly pciAddress: string
}

/** What a host sets aside for a machine. */
export interface HostReservation {
  /**
   * CPU of the host, in thousandths of a logical CPU: virtual CPUs over the over-commit ratio, or
   * the dedicated ones.
   */
  readonly cpuMillis: number
  /**
   * Ordinary memory of the host in bytes, overhead_bytes included; the guest's own memory is in
   * hugepage_bytes instead if hugepages back it.
   */
  readonly memoryBytes: number
  /** Part of memory_bytes the hypervisor needs for itself, by KubeVirt's formula. */
  readonly overheadBytes: number
  /** Hugepages of the host, in bytes. */
  readonly hugepageBytes: number
  /** Size of each, in bytes; 0 if there are none. */
  readonly hugepageSizeBytes: number
  /** Parts by NUMA node; empty if the machine lies anywhere. */
  readonly numaNodes: readonly NumaReservation[]
  /** Devices. */
  readonly devices: readonly DeviceReservation[]
  /**
   * The most vCPUs, memory and devices that the running guest has had. They count against its tenant's
   * quota until it restarts. Absent unless the VM was resized or migrated since it started.
   */
  readonly heldCompute?: ComputeDemand
}

/** How a disk fares. */
export interface VirtualMachineDiskStatus {
  /** Name of the disk. */
  readonly name: string
  /** Name of its volume. */
  readonly volume: string
  /** Whether the host has an up-to-date diskful replica, rather than reading over the network. */
  readonly local: boolean
  /** What is wrong with it; empty if nothing is. */
  readonly message: string
}

/** How an interface fares. */
export interface VirtualMachineInterfaceStatus {
  /** Name of the interface. */
  readonly name: string
  /** Network it is plugged into. */
  readonly network: string
  /** Its hardware address. */
  readonly macAddress: string
  /** Addresses reserved for it. */
  readonly ipAddresses: readonly string[]
  /** Addresses the guest says it has; empty without a guest agent. */
  readonly observedIpAddresses: readonly string[]
  /** What is wrong with it; empty if nothing is. */
  readonly message: string
  /** Number of its port in a network of Keelson's; absent for one that only the hosts know. */
  readonly portKey?: number
  /** Whether the network leads outside of the cluster, so that its addresses count as such. */
  readonly outside?: boolean
}

/** Addresses of one interface. */
export interface GuestAddresses {
  /** Name of the interface. */
  readonly interface: string
  /** IPv4 and IPv6. */
  readonly ipAddresses: readonly string[]
}

/** What an engine says about a machine that it runs. */
export interface EngineReport {
  /** Name of the engine, such as "KubeVirt". */
  readonly name: string
  /** STARTING, RUNNING, MIGRATING, STOPPING, STOPPED or FAILED. */
  readonly phase: VirtualMachinePhase
  /** Host that runs it; empty if none does. */
  readonly node: string
  /**
   * What hinders it; empty if nothing does. A new one of a machine that migrates and runs on its old
   * host says that the migration has failed.
   */
  readonly message: string
  /** When the guest last started; absent if it never did. */
  readonly startedAt?: number
  /** Addresses the guest says it has. */
  readonly addresses: readonly GuestAddresses[]
  /** meta.generation of which it has done all that can be done now; absent if it does not tell. */
  readonly observedGeneration?: number
}

/** Where a machine is and how it fares. */
export interface VirtualMachineStatus {
  /** Life of the machine. */
  readonly phase: VirtualMachinePhase
  /** "Ready", "Placed", "LiveMigratable", and "Compliant": whether its place still keeps its rules. */
  readonly conditions: readonly Condition[]
  /** Host it is placed on; empty if it has no place. */
  readonly node: string
  /**
   * Host it is on its way to; empty unless it migrates. Its engine takes it there: live, or by
   * stopping it if the condition "LiveMigratable" is false. Once it has stopped, node is that host.
   */
  readonly targetNode: string
  /** What its host sets aside for it; absent if it has no place. */
  readonly reserved?: HostReservation
  /** The same on target_node; absent unless it migrates. */
  readonly targetReserved?: HostReservation
  /** Its disks, in the order of the spec. */
  readonly disks: readonly VirtualMachineDiskStatus[]
  /** Its interfaces, in the order of the spec. */
  readonly interfaces: readonly VirtualMachineInterfaceStatus[]
  /** When the guest last started; absent if it never did. */
  readonly startedAt?: number
  /** Host that keeps room for it for the day its own is lost; empty if no guarantee asks for one. */
  readonly standbyNode: string
  /** Host it had before it was halted, where it goes again if it can; empty if it never had one. */
  readonly lastNode?: string
  /** What the engine that runs it last said; absent if none does. */
  readonly engine?: EngineReport
  /** How often a start was asked for after the first one; a guest of an earlier start makes way. */
  readonly starts?: number
  /** Whether it was started by hand, and not stopped since; only with the run policy MANUAL. */
  readonly poweredOn?: boolean
}

/**
 * A virtual machine. An engine such as KubeVirt runs it; Keelson decides where, and keeps the room
 * for it.
 */
export interface VirtualMachine {
  /** Identity. */
  readonly meta: ObjectMeta
  /** What is wanted. */
  readonly spec: VirtualMachineSpec
  /** Where it is and how it fares. */
  readonly status: VirtualMachineStatus
}

/** Which engine runs VMs, and why. */
export interface VmEngineStatus {
  /** "libvirt", "KubeVirt", or "auto": KubeVirt if it is installed, otherwise libvirt. */
  readonly setting: string
  /** Whether the Kubernetes layer has found KubeVirt. */
  readonly kubevirtInstalled: boolean
  /** The engine in effect: "libvirt" or "KubeVirt". */
  readonly engine: string
}
