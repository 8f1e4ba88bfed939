// Made of keelson/v1/hardware.proto by `make gen`.
import type * as words from '../../model/words.ts'

/** How far a section could be read. */
export type SectionStatus = 'OK' | 'PARTIAL' | 'UNAVAILABLE' | 'STALE'

/** Boot mode of the server. */
export type BootMode = 'UEFI' | 'BIOS'

/** What a cache holds. */
export type CpuCacheKind = 'DATA' | 'INSTRUCTION' | 'UNIFIED'

/** How a disk is reached. */
export type DiskTransport = 'NVME' | 'NVME_FABRIC' | 'SATA' | 'SAS' | 'RAID' | 'VIRTIO' | 'USB' | 'ISCSI' | 'FC' | 'MMC' | 'PMEM' | 'SCSI'

/** What a disk is used for. */
export type DiskUsage = 'FREE' | 'OS' | 'LVM_PV' | 'ZFS' | 'MD' | 'DRBD_META' | 'CEPH' | 'MULTIPATH' | 'FOREIGN'

/** Where a disk's identity comes from, the best first. */
export type DiskIdentity = 'LABEL' | 'SERIAL' | 'WWID' | 'PATH'

/** Zones of a disk. */
export type DiskZoning = 'NONE' | 'HOST_AWARE' | 'HOST_MANAGED'

/** Kind of a device that holds another. */
export type DiskHolderKind = 'LVM' | 'MD' | 'MULTIPATH' | 'CRYPT' | 'DRBD' | 'BCACHE' | 'SWAP' | 'OTHER'

/** Kind of a network link. */
export type LinkKind = 'PHYSICAL' | 'VIRTUAL_FUNCTION' | 'BOND' | 'BRIDGE' | 'VLAN' | 'OVS_INTERNAL' | 'TUNNEL' | 'LOOPBACK' | 'VIRTUAL'

/** Duplex of a link. */
export type LinkDuplex = 'FULL' | 'HALF'

/** How a kernel module is present. */
export type KernelModuleState = 'LOADED' | 'BUILT_IN' | 'AVAILABLE' | 'MISSING'

/** Health of a component. */
export type HealthVerdict = 'OK' | 'WARN' | 'FAILING' | 'FAILED' | 'UNKNOWN'

/** A value that should have been readable but was not. */
export interface Gap {
  /** Field path, such as "bios.version" or "disks[sda].wwid". */
  readonly path: string
  /** Why it is missing, for a person: "/sys/class/dmi/id does not exist". */
  readonly reason: string
}

/** How a section was read. Not part of its hash. */
export interface SectionMeta {
  /** Name: system, cpu, numa, memory, disks, nics, pci, os, bmc or health. */
  readonly name: words.SectionName
  /** SHA-256 over the canonical JSON of the facts, 64 lower-case hex digits. */
  readonly sha256: string
  /** Time it took to read, in milliseconds. */
  readonly collectMs: number
  /** How far it could be read. */
  readonly status: SectionStatus
  /** What could not be read, in order of path. */
  readonly gaps: readonly Gap[]
  /** When it was read, by the node's clock. */
  readonly collectedAt: number
}

/** Firmware of the server. */
export interface Bios {
  /** Manufacturer. */
  readonly vendor?: string
  /** Version. */
  readonly version?: string
  /** Release date, YYYY-MM-DD. */
  readonly date?: string
}

/** Main board. */
export interface Board {
  /** Manufacturer. */
  readonly vendor?: string
  /** Model. */
  readonly name?: string
  /** Version. */
  readonly version?: string
  /** Serial number. */
  readonly serial?: string
  /** The owner's inventory number. */
  readonly assetTag?: string
}

/** Server chassis. */
export interface Chassis {
  /** Manufacturer. */
  readonly vendor?: string
  /** Form, such as "Rack Mount Chassis". */
  readonly type?: string
  /** Serial number. */
  readonly serial?: string
  /** The owner's inventory number, often rack and height unit. */
  readonly assetTag?: string
}

/**
 * The server as its manufacturer describes it. Placeholders such as "To be filled by O.E.M." are
 * gaps.
 */
export interface SystemFacts {
  /** Manufacturer, such as "Dell Inc.". */
  readonly vendor?: string
  /** Product, such as "PowerEdge R660". */
  readonly product?: string
  /** The manufacturer's version of the product. */
  readonly version?: string
  /** The manufacturer's order number. */
  readonly sku?: string
  /** Family of products. */
  readonly family?: string
  /** Serial number of the server (Dell: service tag). */
  readonly serial?: string
  /** SMBIOS UUID, lower case. */
  readonly uuid?: string
  /** Firmware. */
  readonly bios?: Bios
  /** Main board. */
  readonly board?: Board
  /** Chassis. */
  readonly chassis?: Chassis
  /** Boot mode of the server. */
  readonly bootMode?: BootMode
  /** Whether UEFI Secure Boot is on. */
  readonly secureBoot?: boolean
  /** TPM specification, such as "2.0"; empty if the kernel sees no TPM. */
  readonly tpmVersion?: string
  /** Kernel lockdown: none, integrity or confidentiality. */
  readonly lockdown?: string
  /** Hypervisor the server runs under, such as "kvm", "vmware" or "unknown"; empty on bare metal. */
  readonly hypervisor?: string
}

/** One socket. */
export interface CpuPackage {
  /** The kernel's number of the socket. */
  readonly id: number
  /** Manufacturer's id, such as "GenuineIntel". */
  readonly vendor?: string
  /** Model name. */
  readonly modelName?: string
  /** Family number. */
  readonly family?: number
  /** Model number. */
  readonly model?: number
  /** Stepping number. */
  readonly stepping?: number
  /** Revision of the microcode, such as "0x2b000603"; differing revisions joined by ",". */
  readonly microcode?: string
  /** Physical cores with at least one online CPU. */
  readonly cores: number
  /** Online logical CPUs. */
  readonly threads: number
  /** Frequency without turbo, in kHz. */
  readonly baseKhz?: number
  /** Highest frequency, in kHz. */
  readonly maxKhz?: number
}

/** One logical CPU. */
export interface CpuThread {
  /** Kernel number. */
  readonly id: number
  /** Whether the kernel uses it. */
  readonly online: boolean
  /** Socket; absent while offline. */
  readonly package?: number
  /** Die within the socket. */
  readonly die?: number
  /** Core within the socket. */
  readonly core?: number
  /** NUMA node. */
  readonly numaNode?: number
  /** Whether the scheduler leaves it alone (isolcpus). */
  readonly isolated: boolean
  /** Whether it runs without a scheduling clock tick when it can (nohz_full). */
  readonly tickless: boolean
  /** Frequency governor, such as "performance". */
  readonly governor?: string
}

/** One cache. */
export interface CpuCache {
  /** Level, 1 is nearest to the core. */
  readonly level: number
  /** What it holds. */
  readonly kind: CpuCacheKind
  /** Size in bytes. */
  readonly sizeBytes?: number
  /** Logical CPUs that share it, as a list such as "0-3,8". */
  readonly sharedCpus: string
}

/** CPUs. */
export interface CpuFacts {
  /** Instruction set, such as "x86_64". */
  readonly architecture?: string
  /** Sockets with at least one online CPU. */
  readonly sockets: number
  /** Physical cores with at least one online CPU. */
  readonly cores: number
  /** Online logical CPUs. */
  readonly threads: number
  /** One entry per socket. */
  readonly packages: readonly CpuPackage[]
  /** One entry per logical CPU, online or not, in order of number. */
  readonly cpus: readonly CpuThread[]
  /** Every cache once, in order of level, kind and CPUs. */
  readonly caches: readonly CpuCache[]
  /** Features that every online CPU has, sorted; live migration needs the guest's to be among them. */
  readonly flags: readonly string[]
  /** Kernel's verdict by known vulnerability: {"meltdown": "Mitigation: PTI"}. */
  readonly vulnerabilities: Readonly<Record<string, string>>
  /** Simultaneous multithreading: on, off, forceoff, notsupported or notimplemented. */
  readonly smt?: string
  /** Width of physical addresses in bits. */
  readonly physicalAddressBits?: number
  /** Width of virtual addresses in bits. */
  readonly virtualAddressBits?: number
}

/** Reserved huge pages of one size. */
export interface HugePages {
  /** Size of a page in bytes. */
  readonly pageBytes: number
  /** Pages reserved. */
  readonly total: number
}

/** One NUMA node. */
export interface NumaNode {
  /** Kernel number. */
  readonly id: number
  /** Logical CPUs, as a list such as "0-15,32-47"; empty for a node of memory alone. */
  readonly cpus: string
  /** Memory in bytes. */
  readonly memoryBytes?: number
  /** Relative distance to each node in order, 10 is local. */
  readonly distances: readonly number[]
  /** Reserved huge pages, in order of size. */
  readonly hugePages: readonly HugePages[]
}

/** NUMA topology. */
export interface NumaFacts {
  /** In order of number. */
  readonly nodes: readonly NumaNode[]
}

/** One memory module. */
export interface Dimm {
  /** Slot on the board, such as "A1". */
  readonly locator: string
  /** Bank, such as "Bank 0". */
  readonly bank?: string
  /** Size in bytes; absent if the firmware does not report it. */
  readonly sizeBytes?: number
  /** Technology, such as "DDR5". */
  readonly type?: string
  /** Form, such as "DIMM". */
  readonly formFactor?: string
  /** Whether it carries bits for error correction. */
  readonly ecc?: boolean
  /** Highest speed in mega-transfers per second. */
  readonly speedMts?: number
  /** Speed it runs at, in mega-transfers per second. */
  readonly configuredMts?: number
  /** Manufacturer, as the firmware writes it. */
  readonly manufacturer?: string
  /** Part number. */
  readonly partNumber?: string
  /** Serial number. */
  readonly serial?: string
  /** Ranks. */
  readonly rank?: number
  /** Persistent (NVDIMM) part of the size; absent for ordinary memory. */
  readonly persistentBytes?: number
}

/** Memory and the modules it is made of. */
export interface MemoryFacts {
  /** Memory the kernel can use, in bytes; a little less than installed. */
  readonly totalBytes?: number
  /**
   * Sum of the modules in bytes, without persistent memory; absent if no module table is readable or
   * a size in it is unknown.
   */
  readonly installedBytes?: number
  /** Persistent memory in bytes, which is not available to VMs; absent if there is none. */
  readonly persistentBytes?: number
  /** Slots on the board. */
  readonly slots?: number
  /** Error correction of the memory, such as "Multi-bit ECC" or "None". */
  readonly errorCorrection?: string
  /** Modules present, in the table's order. */
  readonly dimms: readonly Dimm[]
  /** Locators of slots without a module. */
  readonly emptySlots: readonly string[]
  /** Huge pages reserved on the whole node, in order of size. */
  readonly hugePages: readonly HugePages[]
}

/** One path to a disk. */
export interface DiskPath {
  /** Kernel name, such as "sdb"; of NVMe multipath the controller, such as "nvme0". */
  readonly kernelName: string
  /** Device number, such as "8:16"; absent for an NVMe controller. */
  readonly deviceNumber?: string
  /** PCI address of the controller, such as "0000:81:00.0". */
  readonly pciAddress?: string
  /** SCSI address host:channel:target:lun. */
  readonly scsiAddress?: string
  /** Kernel's state of it, such as "running", "offline" or "live". */
  readonly state?: string
}

/** Bay of a disk. */
export interface DiskBay {
  /** SCSI address of the enclosure; empty for a hot-plug slot of PCI Express. */
  readonly enclosure: string
  /** The enclosure's name of the slot, or the label of the PCI slot. */
  readonly slot: string
  /** Whether the kernel can light the bay's locate LED. */
  readonly locatable?: boolean
}

/** Logical volume of a hardware RAID controller. */
export interface RaidVolume {
  /** Driver of the controller, such as "megaraid_sas". */
  readonly driver?: string
  /** RAID level where the driver tells it, such as "RAID 1". */
  readonly level?: string
}

/**
 * What holds a disk or a partition. Single logical volumes are not facts of the disk: a volume group
 * is named once, however many volumes it has.
 */
export interface DiskHolder {
  /** Kind of the holder. */
  readonly kind: DiskHolderKind
  /** Volume group, device mapper name or kernel name. */
  readonly name: string
}

/** One partition. */
export interface DiskPartition {
  /** Number in the table. */
  readonly number: number
  /** The kernel's name at present, such as "sda1". */
  readonly kernelName: string
  /** First byte on the disk. */
  readonly startBytes?: number
  /** Size in bytes. */
  readonly sizeBytes?: number
  /** GPT type, lower-case UUID, or MBR type such as "0x83". */
  readonly type?: string
  /** GPT UUID of the partition, lower case. */
  readonly uuid?: string
  /** GPT name of the partition. */
  readonly label?: string
  /** Content type as reported by blkid: "ext4", "vfat", "LVM2_member"; absent if unknown. */
  readonly content?: string
  /** Where it is mounted. */
  readonly mountPoint?: string
  /** What holds it. */
  readonly holders: readonly DiskHolder[]
}

/** One disk. */
export interface PhysicalDisk {
  /** Stable identity, unique on the node, such as "serial:KCD8XRUG3T84:7350A0QD"; see identity. */
  readonly uid: string
  /** Where the identity comes from. */
  readonly identity: DiskIdentity
  /** The kernel's name at present, such as "nvme0n1"; of several paths the first. */
  readonly kernelName: string
  /** Paths to the disk; several with multipath. */
  readonly paths: readonly DiskPath[]
  /** Links below /dev that udev made, such as "/dev/disk/by-path/pci-0000:00:1f.2-ata-1", sorted. */
  readonly links: readonly string[]
  /** Manufacturer, if reported separately from the model. */
  readonly vendor?: string
  /** Model. */
  readonly model?: string
  /** Serial number. */
  readonly serial?: string
  /** World-wide id as the kernel writes it, such as "naa.5000c500c1234567". */
  readonly wwid?: string
  /** Firmware revision. */
  readonly firmware?: string
  /** Transport protocol. */
  readonly transport?: DiskTransport
  /** Size in bytes. */
  readonly sizeBytes?: number
  /** Smallest unit it addresses, in bytes. */
  readonly logicalBlockBytes?: number
  /** Smallest unit it writes without reading first, in bytes. */
  readonly physicalBlockBytes?: number
  /** Preferred unit of transfer in bytes. */
  readonly optimalIoBytes?: number
  /** Whether it has spinning platters. */
  readonly rotational?: boolean
  /** Revolutions per minute of one that spins. */
  readonly rpm?: number
  /** Whether it takes discards (TRIM, UNMAP). */
  readonly discard?: boolean
  /** Whether a write may be acknowledged before it is durable ("write back"). */
  readonly volatileWriteCache?: boolean
  /** Zones. */
  readonly zoning?: DiskZoning
  /** Whether its medium can be taken out. */
  readonly removable?: boolean
  /** Whether it refuses writes. */
  readonly readOnly?: boolean
  /** NUMA node it is nearest to. */
  readonly numaNode?: number
  /** Drive bay, if the enclosure reports it. */
  readonly bay?: DiskBay
  /** Controller's view, for a RAID volume. */
  readonly raid?: RaidVolume
  /** NVMe namespace number. */
  readonly namespaceId?: number
  /** Partitions in order of number. */
  readonly partitions: readonly DiskPartition[]
  /** What holds the disk itself; holders of a partition are in the partition. */
  readonly holders: readonly DiskHolder[]
  /** What the whole disk with its partitions is used for. */
  readonly usage?: DiskUsage
  /** What led to the usage, such as "LVM2_member on sda3" or "ext4"; empty for a free disk. */
  readonly signature: string
  /** Where the disk itself is mounted. */
  readonly mountPoint?: string
}

/**
 * A disk behind a hardware RAID controller. Its RAID volume is known only to the controller's
 * tools.
 */
export interface ControllerDisk {
  /** Stable identity, unique on the node, made as that of PhysicalDisk. */
  readonly uid: string
  /** PCI address of the controller. */
  readonly controller?: string
  /** How smartctl names it: "megaraid,0". */
  readonly device: string
  /** Manufacturer. */
  readonly vendor?: string
  /** Model. */
  readonly model?: string
  /** Serial number. */
  readonly serial?: string
  /** Firmware revision. */
  readonly firmware?: string
  /** Size in bytes. */
  readonly sizeBytes?: number
}

/** Disks. */
export interface DiskFacts {
  /**
   * Physical disks and remote ones that look so, in order of kernel name. Devices made of other
   * devices or of memory (dm, md, drbd, loop, zd, nbd, zram) are not disks.
   */
  readonly disks: readonly PhysicalDisk[]
  /**
   * Disks behind hardware RAID controllers, which the kernel does not show, in order of controller
   * and device.
   */
  readonly controllerDisks?: readonly ControllerDisk[]
}

/** Settings of a bond. */
export interface LinkBond {
  /** Mode, such as "802.3ad". */
  readonly mode?: string
  /** Links in the bond, sorted. */
  readonly slaves: readonly string[]
  /** Link in use, for modes with one active link. */
  readonly activeSlave?: string
  /** Address of the LACP partner; all zeros when there is none. */
  readonly partnerMac?: string
  /** LACP rate: slow or fast. */
  readonly lacpRate?: string
  /** What spreads packets over the links, such as "layer3+4". */
  readonly transmitHashPolicy?: string
  /** Links that must be up for the bond to be. */
  readonly minLinks?: number
}

/** Settings of a bridge. */
export interface LinkBridge {
  /** Ports, sorted; ports of guests and pods are left out. */
  readonly ports: readonly string[]
  /** Whether it runs the spanning tree protocol. */
  readonly spanningTree?: boolean
  /** Whether it filters by VLAN. */
  readonly vlanFiltering?: boolean
}

/** Settings of a VLAN. */
export interface LinkVlan {
  /** VLAN id, 1 to 4094. */
  readonly id: number
  /** Parent link. */
  readonly parent?: string
}

/** An Open vSwitch port. */
export interface LinkOvsPort {
  /** Bridge; absent if only the kernel's side could be read. */
  readonly bridge?: string
  /** Port; one with several links is a bond. */
  readonly port?: string
  /** VLAN of an access port. */
  readonly tag?: number
}

/** SR-IOV of an adapter. */
export interface LinkSriov {
  /** Virtual functions it can have. */
  readonly totalFunctions: number
  /** Virtual functions it has. */
  readonly enabledFunctions?: number
}

/** An LLDP neighbor (IEEE 802.1AB). */
export interface LinkNeighbour {
  /** Id of the switch, most often a MAC address. */
  readonly chassisId: string
  /** Name of the switch. */
  readonly systemName?: string
  /** Id of its port, such as "Ethernet12/1". */
  readonly portId: string
  /** Description of its port. */
  readonly portDescription?: string
  /** Native VLAN. */
  readonly vlanId?: number
  /** Largest frame the port takes in bytes, its header included. */
  readonly maxFrameBytes?: number
}

/** One network link. */
export interface NetworkLink {
  /** Kernel name. */
  readonly name: string
  /** Kind. */
  readonly kind: LinkKind
  /** Address at present, lower case; slaves of a bond share one. */
  readonly mac?: string
  /** Address burnt into the adapter, lower case. */
  readonly permanentMac?: string
  /** MTU in bytes. */
  readonly mtu?: number
  /** Whether the link is administratively up. */
  readonly adminUp?: boolean
  /** Whether the link has carrier; absent while it is administratively down. */
  readonly carrier?: boolean
  /** Operational state (RFC 2863), such as "up", "down" or "lowerlayerdown". */
  readonly operstate?: string
  /** Speed in Mbit/s; absent while there is no carrier or the driver does not report it. */
  readonly speedMbps?: number
  /** Duplex. */
  readonly duplex?: LinkDuplex
  /** PCI address of the adapter. */
  readonly pciAddress?: string
  /** NUMA node the adapter is nearest to. */
  readonly numaNode?: number
  /** Driver. */
  readonly driver?: string
  /** Version of the driver; that of the kernel for most. */
  readonly driverVersion?: string
  /** Firmware of the adapter; empty if the adapter has none. */
  readonly firmware?: string
  /** PCI vendor id, such as "0x8086". */
  readonly vendorId?: string
  /** PCI device id. */
  readonly deviceId?: string
  /** The adapter's name of the port, such as "p0". */
  readonly portName?: string
  /** Link it belongs to: a bond, a bridge or "ovs-system". */
  readonly master?: string
  /** Settings of a bond. */
  readonly bond?: LinkBond
  /** Settings of a bridge. */
  readonly bridge?: LinkBridge
  /** Settings of a VLAN. */
  readonly vlan?: LinkVlan
  /** Open vSwitch port the link is part of. */
  readonly ovs?: LinkOvsPort
  /** SR-IOV of an adapter that has it. */
  readonly sriov?: LinkSriov
  /** PCI address of the physical function, for a virtual function. */
  readonly physicalFunction?: string
  /** LLDP neighbor. */
  readonly neighbour?: LinkNeighbour
  /** IP addresses on the link, excluding link-local ones. */
  readonly ipAddresses?: readonly string[]
  /** Subnets of those addresses, such as "192.0.2.0/24". */
  readonly ipSubnets?: readonly string[]
}

/** Network links. */
export interface NicFacts {
  /** All links except those of VMs and pods (tap, veth), sorted by name. */
  readonly links: readonly NetworkLink[]
}

/** One PCI device. */
export interface PciDevice {
  /** Address, such as "0000:81:00.0". */
  readonly address: string
  /** Class with subclass and interface, such as "0x010802". */
  readonly class?: string
  /** Vendor id, such as "0x144d". */
  readonly vendorId?: string
  /** Device id. */
  readonly deviceId?: string
  /** Vendor id of the board. */
  readonly subsystemVendorId?: string
  /** Device id of the board. */
  readonly subsystemDeviceId?: string
  /** Revision, such as "0x01". */
  readonly revision?: string
  /** Driver; absent if none is bound. */
  readonly driver?: string
  /** IOMMU group: devices of one group can only be given to a guest together. */
  readonly iommuGroup?: number
  /** NUMA node. */
  readonly numaNode?: number
  /** Label of the slot it is plugged into. */
  readonly slot?: string
  /**
   * Link speed under load in GT/s. Idle links slow down, so a reduced speed is reported only after
   * a day without a faster one. Absent until then, and for display devices.
   */
  readonly linkGts?: number
  /** Lanes in use. */
  readonly linkWidth?: number
  /** Highest speed of the link in GT/s. */
  readonly maxLinkGts?: number
  /** Lanes it could use. */
  readonly maxLinkWidth?: number
  /** SR-IOV virtual functions it can have. */
  readonly sriovTotalFunctions?: number
  /** SR-IOV virtual functions it has. */
  readonly sriovEnabledFunctions?: number
  /** Address of the physical function, for a virtual function. */
  readonly physicalFunction?: string
}

/** One graphics or compute adapter. */
export interface Gpu {
  /** PCI address. */
  readonly pciAddress: string
  /** Manufacturer. */
  readonly vendor?: string
  /** Model. */
  readonly model?: string
  /** Memory of its own, in bytes. */
  readonly memoryBytes?: number
  /** Version of the driver. */
  readonly driverVersion?: string
}

/** PCI devices. */
export interface PciFacts {
  /** In order of address. */
  readonly devices: readonly PciDevice[]
  /** Whether the kernel uses an IOMMU: devices then are in groups. */
  readonly iommu?: boolean
  /** Graphics and compute adapters, in order of address. */
  readonly gpus: readonly Gpu[]
}

/** One kernel module. */
export interface KernelModule {
  /** Name. */
  readonly name: string
  /** How it is present; unspecified if neither the kernel's nor the installed modules are readable. */
  readonly state?: KernelModuleState
  /** Version where the module tells one; most of those that come with the kernel do not. */
  readonly version?: string
}

/** Time synchronization settings. The offset is in ClockReading. */
export interface ClockFacts {
  /** Kernel clock source, such as "tsc". */
  readonly source?: string
  /** Time service, such as "systemd-timesyncd" or "chrony"; empty if none is detected. */
  readonly service?: string
  /** Whether the clock is synchronized. */
  readonly synchronized?: boolean
}

/** The running system. */
export interface OsFacts {
  /** Host name of the kernel. */
  readonly hostname?: string
  /** Id of the distribution, such as "debian". */
  readonly distribution?: string
  /** Version of the distribution, such as "12". */
  readonly distributionVersion?: string
  /** Name for people, such as "Debian GNU/Linux 12 (bookworm)". */
  readonly prettyName?: string
  /** Kernel release, such as "6.1.0-25-amd64". */
  readonly kernelRelease?: string
  /** Kernel command line; values of words that name a password, secret, token or key are hidden. */
  readonly commandLine?: string
  /** Id of this boot; a reboot changes it. */
  readonly bootId?: string
  /** Id of the installation. */
  readonly machineId?: string
  /** What taints the kernel, such as "OUT_OF_TREE_MODULE", sorted; empty for a clean one. */
  readonly taints: readonly string[]
  /** The modules storage, network and guests need, present or not, in order of name. */
  readonly modules: readonly KernelModule[]
  /** Whether /dev/kvm is there. */
  readonly kvmDevice?: boolean
  /** Whether nested virtualization is enabled. */
  readonly kvmNested?: boolean
  /** Time synchronization. */
  readonly clock?: ClockFacts
  /** Watchdog timers by the name of their driver, sorted. */
  readonly watchdogs: readonly string[]
}

/** The server's baseboard management controller (BMC). */
export interface BmcFacts {
  /** Whether a BMC is accessible from the kernel. */
  readonly present: boolean
  /** Address in the management network. */
  readonly address?: string
  /** Where the address comes from: "static", "dhcp", … */
  readonly addressSource?: string
  /** MAC address of its port, lower case. */
  readonly mac?: string
  /** VLAN of its port; 0 for none. */
  readonly vlanId?: number
  /** Version of its firmware. */
  readonly firmware?: string
  /** Manufacturer. */
  readonly vendor?: string
  /** Product. */
  readonly product?: string
  /** Version of IPMI it speaks. */
  readonly ipmiVersion?: string
}

/** One reason of a verdict. */
export interface HealthReason {
  /** Stable code, such as "disk-media-errors-grow". */
  readonly code: string
  /** Human-readable reason, without volatile values. */
  readonly message: string
}

/** The verdict on one part. */
export interface PartHealth {
  /** Component ID; its format depends on the list. */
  readonly id: string
  /** The verdict: the worst of the reasons. */
  readonly verdict: HealthVerdict
  /** Reasons for the verdict, worst first; empty for OK. */
  readonly reasons: readonly HealthReason[]
}

/**
 * Health verdicts for the node's components. They change only with a component's state; the
 * underlying metrics are in HardwareReadings. Unlisted components are not evaluated.
 */
export interface HealthFacts {
  /** Disks, those behind RAID controllers included, by their uid. */
  readonly disks: readonly PartHealth[]
  /** Memory modules by the id of MemoryModuleReading. */
  readonly memoryModules: readonly PartHealth[]
  /** Physical links by name. */
  readonly links: readonly PartHealth[]
  /** PCI devices with a link of their own, by address. */
  readonly pciDevices: readonly PartHealth[]
  /** Power supplies, fans, temperatures and event log, as reported by the BMC. */
  readonly bmc?: PartHealth
}

/** Use of memory, in bytes. */
export interface MemoryReading {
  /** All the kernel can use. */
  readonly totalBytes?: number
  /** Not used for anything. */
  readonly freeBytes?: number
  /** What programs could still get without swapping, as the kernel estimates. */
  readonly availableBytes?: number
  /** Swap space. */
  readonly swapTotalBytes?: number
  /** Swap space not used. */
  readonly swapFreeBytes?: number
}

/** Average number of runnable or waiting tasks. */
export interface LoadReading {
  /** Over one minute. */
  readonly oneMinute: number
  /** Over five minutes. */
  readonly fiveMinutes: number
  /** Over fifteen minutes. */
  readonly fifteenMinutes: number
  /**
   * Time since boot in which the CPUs were busy, averaged over them, in seconds. Its rate is the
   * CPU utilization.
   */
  readonly cpuBusySeconds?: number
}

/** Clock synchronization metrics. */
export interface ClockReading {
  /** Whether the clock is synchronized. */
  readonly synchronized?: boolean
  /** How far it is ahead of its reference, in microseconds. */
  readonly offsetUs?: number
  /** When it was last set by its reference. */
  readonly lastSyncAt?: number
}

/** Huge pages of one size that are not used. */
export interface FreeHugePages {
  /** Size of a page in bytes. */
  readonly pageBytes: number
  /** Pages not used. */
  readonly free: number
}

/** Free memory of one NUMA node. */
export interface NumaReading {
  /** Number of the node. */
  readonly id: number
  /** Memory not used for anything, in bytes. */
  readonly freeBytes?: number
  /** Huge pages not used, in order of size. */
  readonly hugePages: readonly FreeHugePages[]
}

/** Counters of one link. */
export interface LinkReading {
  /** Name of the link. */
  readonly name: string
  /** Times the carrier came or went since the link was made. */
  readonly carrierChanges: number
  /** Bytes that came in since the link was made. */
  readonly receivedBytes?: number
  /** Bytes that went out. */
  readonly sentBytes?: number
}

/** SMART data of one disk. Counters cover its lifetime; unreported values are absent. */
export interface DiskReading {
  /** Uid of the disk. */
  readonly uid: string
  /**
   * Collection time by the node's clock. Disks are polled infrequently and never woken from
   * standby.
   */
  readonly collectedAt: number
  /** Temperature in degrees Celsius. */
  readonly temperatureCelsius?: number
  /** Power-on hours. */
  readonly powerOnHours?: number
  /** Part of the rated endurance that is used, in percent; may be more than 100. */
  readonly wearUsedPercent?: number
  /** Spare blocks that are left, in percent. */
  readonly sparePercent?: number
  /** Times data could not be read or written correctly. */
  readonly mediaErrors?: number
  /** Sectors or blocks that were replaced by spare ones. */
  readonly reallocatedSectors?: number
  /** Sectors that could not be read and wait to be written. */
  readonly pendingSectors?: number
  /** Interface CRC errors. */
  readonly crcErrors?: number
  /** Number of unsafe shutdowns. */
  readonly unsafeShutdowns?: number
  /** Data written by the node, in bytes. */
  readonly bytesWritten?: number
}

/** Errors of one memory module since boot, or of modules that are not known. */
export interface MemoryModuleReading {
  /**
   * The module's label where the kernel knows it, the locator of a Dimm on many boards; else its
   * place, such as "mc0/dimm1". "mc0" for errors of a memory controller of which nothing tells the
   * module.
   */
  readonly id: string
  /** Errors that were corrected. */
  readonly correctableErrors: number
  /** Uncorrectable errors. */
  readonly uncorrectableErrors: number
}

/** One sensor of the management controller. */
export interface BmcSensor {
  /** Name, such as "Inlet Temp". */
  readonly name: string
  /** Value. */
  readonly value: number
  /** Unit as the controller names it, such as "degrees C", "RPM", "Volts" or "Watts". */
  readonly unit: string
  /**
   * What it belongs to and which of these, such as "power supply 2"; absent if the controller does
   * not report it.
   */
  readonly part?: string
}

/** What the management controller measures. */
export interface BmcReading {
  /** Collection time by the node's clock. The BMC is polled infrequently. */
  readonly collectedAt: number
  /** Sensors that measure something, in the controller's order. */
  readonly sensors: readonly BmcSensor[]
  /** Event log usage in percent; a full log loses events. */
  readonly eventLogUsedPercent?: number
}

/** Traffic rates of a port. */
export interface PortRates {
  /** Bytes that it receives each second. */
  readonly receivedBytesPerSecond: number
  /** Bytes that it sends each second. */
  readonly sentBytesPerSecond: number
}

/** Counters of one port since it was attached, from the VM's point of view. */
export interface PortReading {
  /** Id of the port, as NetworkPort has it, or "ROUTER_UID/gateway" for a router's external port. */
  readonly id: string
  /** Bytes received by the VM. */
  readonly receivedBytes: number
  /** Bytes sent by the VM. */
  readonly sentBytes: number
  /** Packets received by the VM. */
  readonly receivedPackets: number
  /** Packets sent by the VM. */
  readonly sentPackets: number
  /** Dropped packets to the VM. */
  readonly receivedDrops: number
  /** Dropped packets from the VM. */
  readonly sentDrops: number
  /** Errors on packets to the VM. */
  readonly receivedErrors: number
  /** Errors on packets from the VM. */
  readonly sentErrors: number
  /** Rates since the previous report, computed by the coordinator; absent for the first report. */
  readonly rates?: PortRates
}

/** Counters of the ports of networks on a node. */
export interface PortReadings {
  /** When they were read, by the node's clock. */
  readonly collectedAt: number
  /** Ports of VMs in order of id, then those of NAT gateways. */
  readonly ports: readonly PortReading[]
}

/** Usage rates of a VM. */
export interface MachineRates {
  /** Average number of busy CPUs, such as 1.5. */
  readonly cpus: number
  /** Bytes that it reads each second. */
  readonly diskReadBytesPerSecond: number
  /** Bytes that it writes each second. */
  readonly diskWrittenBytesPerSecond: number
  /** Read IOPS. */
  readonly diskReadsPerSecond: number
  /** Write IOPS. */
  readonly diskWritesPerSecond: number
  /** Bytes received per second. */
  readonly receivedBytesPerSecond: number
  /** Bytes that it sends each second. */
  readonly sentBytesPerSecond: number
}

/** Resource usage of one VM. Counters start when the VM starts. */
export interface MachineReading {
  /** Uid of the VM. */
  readonly uid: string
  /** CPU time in seconds. */
  readonly cpuSeconds: number
  /** Host memory used, in bytes. */
  readonly memoryBytes: number
  /** Memory in use in the guest, excluding caches, in bytes; absent if the guest does not report it. */
  readonly guestMemoryBytes?: number
  /** Bytes read from its disks. */
  readonly diskReadBytes: number
  /** Bytes written to its disks. */
  readonly diskWrittenBytes: number
  /** Disk read operations. */
  readonly diskReads: number
  /** Disk write operations. */
  readonly diskWrites: number
  /** Bytes received on all interfaces. */
  readonly receivedBytes: number
  /** Bytes sent by the VM. */
  readonly sentBytes: number
  /** Rates since the previous report, computed by the coordinator; absent for the first report. */
  readonly rates?: MachineRates
}

/** Resource usage of a node's VMs. */
export interface MachineReadings {
  /** When they were read, by the node's clock. */
  readonly collectedAt: number
  /** Running VMs. */
  readonly machines: readonly MachineReading[]
  /**
   * Comma-separated names of up to 20 libvirt domains that Keelson does not manage; absent if there
   * are none.
   */
  readonly foreignMachines?: string
}

/** Volatile metrics, sent with heartbeats. */
export interface HardwareReadings {
  /** Name of the node. */
  readonly node: string
  /** When they were read, by the node's clock. */
  readonly collectedAt: number
  /** Memory. */
  readonly memory?: MemoryReading
  /** Load. */
  readonly load?: LoadReading
  /** Time since boot in seconds. */
  readonly uptimeSeconds?: number
  /** Clock. */
  readonly clock?: ClockReading
  /** One entry per NUMA node. */
  readonly numa: readonly NumaReading[]
  /** One entry per link of NicFacts that counts carrier changes. */
  readonly links: readonly LinkReading[]
  /** What could not be read. */
  readonly gaps: readonly Gap[]
  /** One entry per disk with SMART data, including disks behind RAID controllers. */
  readonly disks: readonly DiskReading[]
  /** One entry per memory module whose errors the kernel counts. */
  readonly memoryModules: readonly MemoryModuleReading[]
  /** What the management controller measures. */
  readonly bmc?: BmcReading
  /** Latest counters of network ports, which agents report once a minute. */
  readonly ports?: PortReadings
  /** VMs that the node runs. */
  readonly machines?: MachineReadings
}
