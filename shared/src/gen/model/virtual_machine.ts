// Made of keelson/v1/virtual_machine.proto by `make gen`.
import { type VolumeSpec } from './volume.ts'
import { type ComputeDemand, type PlacementRules, type VolumeLocality } from './placement_demand.ts'
import { type Condition, type ObjectMeta } from './common.ts'

/** When a VM runs. The words are KubeVirt's run strategies. */
export type RunPolicy = 'Always' | 'Halted' | 'Manual' | 'RerunOnFailure' | 'Once'

/** What happens to a VM when its node is drained. */
export type EvictionPolicy = 'Migrate' | 'MigrateOrRestart' | 'Restart' | 'Block'

/** Lifecycle phase of a VM. */
export type VirtualMachinePhase = 'Pending' | 'Starting' | 'Running' | 'Migrating' | 'Stopping' | 'Stopped' | 'Failed' | 'Unknown' | 'Deleting'

/** Disk bus. */
export type DiskBus = 'Virtio' | 'Scsi' | 'Sata' | 'Firmware'

/** The network adapter that a guest sees. */
export type InterfaceModel = 'Virtio' | 'E1000e'

/** Power action for a VM. */
export type PowerAction = 'Start' | 'Stop' | 'Restart'

/** A volume made together with a VM. */
export interface NewVolume {
  /** Its name; empty means the VM's name, '-', and the disk's. */
  readonly name: string
  /** Desired state. */
  readonly spec: VolumeSpec
  /** Whether it stays when the VM is deleted. */
  readonly keep: boolean
}

/** A disk of a VM. */
export interface VirtualMachineDisk {
  /** DNS label; the guest sees it as the disk's serial, cut to 20 characters. */
  readonly name: string
  /** The volume behind it. */
  readonly source: { readonly type: 'Volume'; readonly volume: string } | { readonly type: 'NewVolume'; readonly newVolume: NewVolume }
  /** Disk bus. */
  readonly bus: DiskBus
  /** Whether the guest may only read it. */
  readonly readOnly: boolean
  /**
   * Sector size that the guest sees: 512 (the default) or 4096, which needs VIRTIO or SCSI. It must
   * match the disk's partition table. An update that omits it keeps the stored value.
   */
  readonly sectorSizeBytes?: number
}

/** A network interface of a VM. */
export interface VirtualMachineInterface {
  /** DNS label. */
  readonly name: string
  /** Network to attach to. */
  readonly network: string
  /** Six octets in lower-case hexadecimal with colons; empty lets the coordinator choose. */
  readonly macAddress: string
  /** Addresses it gets, at most one of each family; of a family left out, the coordinator chooses. */
  readonly ipAddresses: readonly string[]
  /**
   * Bandwidth to reserve on the node, in bits per second; 0 for none. Only nodes with enough
   * unreserved bandwidth are eligible.
   */
  readonly reservedBitsPerSecond?: number
  /** Adapter model; absent for virtio-net. */
  readonly model?: InterfaceModel
  /**
   * Bandwidth limit for each direction, in bits per second; 0 for none. Needs a Keelson network.
   * Changes apply to the running VM.
   */
  readonly limitBitsPerSecond?: number
}

/** cloud-init data, in addition to the VM's name and addresses. */
export interface CloudInit {
  /** Public keys that may log in as the user of the image, each as a line of authorized_keys. */
  readonly sshKeys: readonly string[]
  /** Begins with "#cloud-config" or "#!", or is MIME; at most 32 KiB. Empty for none. */
  readonly userData: string
  /**
   * Account that "keelson vm ssh" logs in to. Setting it does not create the account. Defaults to
   * that of the catalog image.
   */
  readonly loginUser?: string
  /**
   * Whether vendor data installs qemu-guest-agent at the first boot. Defaults to true for a VM that
   * is created or reinstalled from a catalog image. An update that omits it keeps the stored value.
   */
  readonly installGuestAgent?: boolean
}

/** When a VM starts, and how long it keeps later VMs of the same owner waiting. */
export interface VirtualMachineStartOrder {
  /** From 1 to 1000. VMs with a lower number start first, and stop last at a cluster shutdown. */
  readonly order: number
  /** Whether later VMs wait until the guest agent reports an address, not only until the VM runs. */
  readonly waitForGuestAgent: boolean
  /** How much longer they wait after that; at most 3600. */
  readonly delaySeconds: number
  /** How long they wait for the VM to run, or for its guest agent; at most 3600, and 0 for 300. */
  readonly timeoutSeconds: number
}

/** Desired state of a VM. */
export interface VirtualMachineSpec {
  /** Run policy. */
  readonly runPolicy: RunPolicy
  /**
   * CPU, memory and devices of the guest. Changes take effect at the next start; libvirt hotplugs
   * added CPUs and memory where possible.
   */
  readonly compute: ComputeDemand
  /** Placement rules. Changing them does not move the VM; see the "Compliant" condition. */
  readonly rules: PlacementRules
  /** Disks, in boot order; their names are unique within the VM. */
  readonly disks: readonly VirtualMachineDisk[]
  /** Network interfaces in the order the guest sees them; their names are unique within the VM. */
  readonly interfaces: readonly VirtualMachineInterface[]
  /** Data locality. */
  readonly volumeLocality: VolumeLocality
  /** What happens to the VM when its node is drained. */
  readonly evictionPolicy: EvictionPolicy
  /** Priority when capacity is short, such as after the loss of a rack; higher goes first. */
  readonly priority: number
  /** cloud-init data for the first boot; optional. Readable by everyone who can read the VM. */
  readonly cloudInit?: CloudInit
  /** Whether deleting the VM is refused. An update that omits it keeps the current setting. */
  readonly deletionProtection?: boolean
  /**
   * Name for people: one line of plain text, which need not be unique. An update that omits it
   * keeps the stored value, and an empty string removes it.
   */
  readonly displayName?: string
  /**
   * Notes about the VM, as plain text. An update that omits it keeps the stored value, and an empty
   * string removes it.
   */
  readonly description?: string
  /**
   * The SMBIOS UUID that the guest sees from its next start; absent or empty for meta.uid. An update
   * that omits it keeps the stored value.
   */
  readonly smbiosUuid?: string
  /**
   * Its place among the owner's VMs at a start, failover or cluster shutdown. Without it, the VM
   * waits for no other, and none waits for it.
   */
  readonly startOrder?: VirtualMachineStartOrder
}

/** Resources reserved for a VM on one NUMA node. */
export interface NumaReservation {
  /** NUMA node number. */
  readonly numaNode: number
  /** Dedicated logical CPUs by the node's numbers; empty for shared ones. KubeVirt pins them. */
  readonly cpuIds: readonly number[]
  /** Memory or hugepages, in bytes. */
  readonly memoryBytes: number
}

/** A passthrough device assigned to a VM. */
export interface DeviceReservation {
  /** Which demand of the spec it serves, by position from 0. */
  readonly demandIndex: number
  /** PCI address on the node, such as "0000:3b:00.0"; empty while KubeVirt has not chosen it. */
  readonly pciAddress: string
}

/** Resources that a node reserves for a VM. */
export interface HostReservation {
  /**
   * CPU of the node, in thousandths of a logical CPU: virtual CPUs over the over-commit ratio, or
   * the dedicated ones.
   */
  readonly cpuMillis: number
  /**
   * Ordinary memory of the node in bytes, overhead_bytes included; the guest's own memory is in
   * hugepage_bytes instead if hugepages back it.
   */
  readonly memoryBytes: number
  /** Part of memory_bytes the hypervisor needs for itself, by KubeVirt's formula. */
  readonly overheadBytes: number
  /** Hugepages of the node, in bytes. */
  readonly hugepageBytes: number
  /** Size of each, in bytes; 0 if there are none. */
  readonly hugepageSizeBytes: number
  /** Reservations by NUMA node; empty without a NUMA policy. */
  readonly numaNodes: readonly NumaReservation[]
  /** Devices. */
  readonly devices: readonly DeviceReservation[]
  /**
   * The most vCPUs, memory and devices that the running guest has had. They count against its tenant's
   * quota until it restarts. Absent unless the VM was resized or migrated since it started.
   */
  readonly heldCompute?: ComputeDemand
}

/** Status of a disk. */
export interface VirtualMachineDiskStatus {
  /** Name of the disk. */
  readonly name: string
  /** Name of its volume. */
  readonly volume: string
  /** Whether the node has an up-to-date diskful replica, rather than reading over the network. */
  readonly local: boolean
  /** What is wrong with it; empty if nothing is. */
  readonly message: string
}

/** Status of an interface. */
export interface VirtualMachineInterfaceStatus {
  /** Name of the interface. */
  readonly name: string
  /** Network to attach to. */
  readonly network: string
  /** MAC address. */
  readonly macAddress: string
  /** Addresses reserved for it. */
  readonly ipAddresses: readonly string[]
  /** Addresses reported by the guest agent, if there is one. */
  readonly observedIpAddresses: readonly string[]
  /** What is wrong with it; empty if nothing is. */
  readonly message: string
  /** Port number in a Keelson network; absent for a node-level network. */
  readonly portKey?: number
  /** Whether the network is external, so that its addresses count against that quota. */
  readonly outside?: boolean
}

/** Addresses of one interface. */
export interface GuestAddresses {
  /** Name of the interface. */
  readonly interface: string
  /** IPv4 and IPv6. */
  readonly ipAddresses: readonly string[]
}

/** An engine's status report for a VM. */
export interface EngineReport {
  /** Name of the engine, such as "KubeVirt". */
  readonly name: string
  /** STARTING, RUNNING, MIGRATING, STOPPING, STOPPED or FAILED. */
  readonly phase: VirtualMachinePhase
  /** Node that runs it; empty if none does. */
  readonly node: string
  /**
   * Current problem, if any. A new message for a migrating VM that still runs on its source node
   * means that the migration failed.
   */
  readonly message: string
  /** When the guest last started; absent if it never did. */
  readonly startedAt?: number
  /** Addresses reported by the guest. */
  readonly addresses: readonly GuestAddresses[]
  /** Latest meta.generation that the engine has applied as far as possible; absent if not reported. */
  readonly observedGeneration?: number
}

/** Whether a VM would restart on another node if its node failed now. */
export interface FailoverVerdict {
  /** Whether it would, without an administrator. */
  readonly automatic: boolean
  /**
   * If automatic, "Fencing" or "Quorum". Otherwise "NotMovable", "NotReplicated", "NoCapacity",
   * "NoControlPlane" or "NoFencing".
   */
  readonly reason: string
  /** Human-readable explanation. */
  readonly message: string
}

/** A rollback in progress. The VM is halted until it ends. */
export interface VirtualMachineRollback {
  /** Name of the VM snapshot. With a backup, the snapshot that is taken before the disks change. */
  readonly snapshot: string
  /** Name of the operation. */
  readonly operation: string
  /** Whether the VM has stopped and its disks are being replaced. */
  readonly restoring: boolean
  /** Run policy that the VM gets back afterward. */
  readonly runPolicy: RunPolicy
  /** Whether a VM with the run policy MANUAL is started afterward. */
  readonly poweredOn: boolean
  /** The backup that overwrites the disks; absent in a rollback to a snapshot. */
  readonly backup?: string
  /** With a backup, the operation that takes the snapshot, once the VM has stopped. */
  readonly snapshotOperation?: string
  /** With a backup, the operation that writes the disks. Cancelling it returns them to the snapshot. */
  readonly restoreOperation?: string
  /** Why the backup was not restored, while the disks return to the snapshot. */
  readonly failure?: string
}

/** The temporary system that a VM boots in rescue mode. */
export interface VirtualMachineRescue {
  /** Name of the image. */
  readonly image: string
  /** Name of the rescue disk's volume, which is deleted when the VM leaves rescue mode. */
  readonly volume: string
  /** cloud-init instance ID of the rescue system. */
  readonly instanceId: string
  /** cloud-init data of the rescue system. */
  readonly cloudInit: CloudInit
  /** Whether the VM was stopped before, and so stays stopped afterward. */
  readonly wasStopped: boolean
}

/** Placement and observed state of a VM. */
export interface VirtualMachineStatus {
  /** Lifecycle phase of the VM. */
  readonly phase: VirtualMachinePhase
  /**
   * "Ready", "Placed", "LiveMigratable", and "Compliant" (whether the placement still satisfies the
   * rules). "Held" is present while something keeps the VM from running, such as a suspension.
   */
  readonly conditions: readonly Condition[]
  /** Node it is placed on; empty if it is not placed. */
  readonly node: string
  /**
   * Migration target; empty unless the VM is migrating. The engine migrates it live, or restarts it
   * if "LiveMigratable" is false. Once it has stopped, node becomes the target.
   */
  readonly targetNode: string
  /** Resources reserved on its node; absent if the VM is not placed. */
  readonly reserved?: HostReservation
  /** Resources reserved on target_node during a migration. */
  readonly targetReserved?: HostReservation
  /** Its disks, in the order of the spec, followed by the rescue disk if it has one. */
  readonly disks: readonly VirtualMachineDiskStatus[]
  /** Its interfaces, in the order of the spec. */
  readonly interfaces: readonly VirtualMachineInterfaceStatus[]
  /** When the guest last started; absent if it never did. */
  readonly startedAt?: number
  /** Failover node with an N+1 reservation for the VM; empty if no guarantee requires one. */
  readonly standbyNode: string
  /** Node on which the VM last ran, preferred at the next start; empty if there is none. */
  readonly lastNode?: string
  /** Latest report from the VM's engine; absent if no engine runs it. */
  readonly engine?: EngineReport
  /** Number of start requests after the first. A guest from an earlier start is replaced. */
  readonly starts?: number
  /** Whether it was started by hand, and not stopped since; only with the run policy MANUAL. */
  readonly poweredOn?: boolean
  /** Whether the VM would fail over. Set only by GetVirtualMachine, for a VM that has a node. */
  readonly failover?: FailoverVerdict
  /** Rollback in progress, if any. */
  readonly rollback?: VirtualMachineRollback
  /** UID of the VM or VM snapshot that this VM was cloned from, if any. */
  readonly sourceUid?: string
  /** QEMU machine type that a libvirt VM keeps across restarts and nodes, such as "pc-q35-7.2". */
  readonly machineType?: string
  /** Set while the VM is in rescue mode. */
  readonly rescue?: VirtualMachineRescue
  /** Number of completed reinstalls. */
  readonly reinstalls?: number
  /** Set while the VM is closed because it has left its last security group. Says how to open it. */
  readonly closedReason?: string
}

/**
 * A virtual machine. An engine (libvirt or KubeVirt) runs it; Keelson places it and reserves its
 * resources.
 */
export interface VirtualMachine {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: VirtualMachineSpec
  /** Placement and observed state. */
  readonly status: VirtualMachineStatus
}

/** One VM of a plan. */
export interface PlannedImport {
  /** Name of the VM. */
  readonly name: string
  /** Where it would run; empty if it would not. */
  readonly node: string
  /** Why it cannot be created or started. */
  readonly problem: string
  /**
   * The placement filter that the last candidates failed, such as "memory" or "space"; empty unless
   * the problem is one of placement.
   */
  readonly runsOut: string
}

/** Nodes that a cluster lacks. */
export interface AddedNodes {
  /** For each, the name of the present node that it equals; empty if none is needed. */
  readonly like: readonly string[]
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

/** Values that the coordinator gives a new VM if its spec omits them. */
export interface VmDefaults {
  /** vCPUs of a VM from an image. */
  readonly vcpus: number
  /** Memory of a VM from an image. */
  readonly memoryBytes: number
  /** Size of a disk from an image, unless the image is larger. */
  readonly diskBytes: number
  /** Class of a new volume or disk that names no class, nodes or replica count; empty for none. */
  readonly storageClass: string
  /** Network of a VM without interfaces; empty for none. */
  readonly network: string
  /** Whether a VM from an image gets cloud-init. */
  readonly cloudInit: boolean
  /** The owner's saved public keys. */
  readonly sshKeys: readonly string[]
  /** Replicas of such a volume; without a class, fewer if they do not fit. Absent up to 0.5.0. */
  readonly replicas?: number
}
