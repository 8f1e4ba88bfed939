// Made of keelson/v1/hardware.proto by `make gen`.
import type * as model from '../model/hardware.ts'
import type * as pb from '../keelson/v1/hardware.ts'
import * as to from '../../codec/record.ts'
import * as words from '../../codec/words.ts'

export const sectionStatusCodec = to.oneOf<pb.SectionStatus, model.SectionStatus>({ 1: 'OK', 2: 'PARTIAL', 3: 'UNAVAILABLE', 4: 'STALE' })

export const bootModeCodec = to.oneOf<pb.BootMode, model.BootMode>({ 1: 'UEFI', 2: 'BIOS' })

export const cpuCacheKindCodec = to.oneOf<pb.CpuCacheKind, model.CpuCacheKind>({ 1: 'DATA', 2: 'INSTRUCTION', 3: 'UNIFIED' })

export const diskTransportCodec = to.oneOf<pb.DiskTransport, model.DiskTransport>({ 1: 'NVME', 2: 'NVME_FABRIC', 3: 'SATA', 4: 'SAS', 5: 'RAID', 6: 'VIRTIO', 7: 'USB', 8: 'ISCSI', 9: 'FC', 10: 'MMC', 11: 'PMEM', 12: 'SCSI' })

export const diskUsageCodec = to.oneOf<pb.DiskUsage, model.DiskUsage>({ 1: 'FREE', 2: 'OS', 3: 'LVM_PV', 4: 'ZFS', 5: 'MD', 6: 'DRBD_META', 7: 'CEPH', 8: 'MULTIPATH', 9: 'FOREIGN' })

export const diskIdentityCodec = to.oneOf<pb.DiskIdentity, model.DiskIdentity>({ 1: 'LABEL', 2: 'SERIAL', 3: 'WWID', 4: 'PATH' })

export const diskZoningCodec = to.oneOf<pb.DiskZoning, model.DiskZoning>({ 1: 'NONE', 2: 'HOST_AWARE', 3: 'HOST_MANAGED' })

export const diskHolderKindCodec = to.oneOf<pb.DiskHolderKind, model.DiskHolderKind>({ 1: 'LVM', 2: 'MD', 3: 'MULTIPATH', 4: 'CRYPT', 5: 'DRBD', 6: 'BCACHE', 7: 'SWAP', 8: 'OTHER' })

export const linkKindCodec = to.oneOf<pb.LinkKind, model.LinkKind>({ 1: 'PHYSICAL', 2: 'VIRTUAL_FUNCTION', 3: 'BOND', 4: 'BRIDGE', 5: 'VLAN', 6: 'OVS_INTERNAL', 7: 'TUNNEL', 8: 'LOOPBACK', 9: 'VIRTUAL' })

export const linkDuplexCodec = to.oneOf<pb.LinkDuplex, model.LinkDuplex>({ 1: 'FULL', 2: 'HALF' })

export const kernelModuleStateCodec = to.oneOf<pb.KernelModuleState, model.KernelModuleState>({ 1: 'LOADED', 2: 'BUILT_IN', 3: 'AVAILABLE', 4: 'MISSING' })

export const healthVerdictCodec = to.oneOf<pb.HealthVerdict, model.HealthVerdict>({ 1: 'OK', 2: 'WARN', 3: 'FAILING', 4: 'FAILED', 5: 'UNKNOWN' })

export const gapCodec = to.record<pb.Gap, model.Gap>({
  path: to.text,
  reason: to.text,
})

export const sectionMetaCodec = to.record<pb.SectionMeta, model.SectionMeta>({
  name: words.sectionName,
  sha256: to.text,
  collectMs: to.number,
  status: sectionStatusCodec,
  gaps: to.list(gapCodec),
  collectedAt: to.time,
})

export const biosCodec = to.record<pb.Bios, model.Bios>({
  vendor: to.optional(to.text),
  version: to.optional(to.text),
  date: to.optional(to.text),
})

export const boardCodec = to.record<pb.Board, model.Board>({
  vendor: to.optional(to.text),
  name: to.optional(to.text),
  version: to.optional(to.text),
  serial: to.optional(to.text),
  assetTag: to.optional(to.text),
})

export const chassisCodec = to.record<pb.Chassis, model.Chassis>({
  vendor: to.optional(to.text),
  type: to.optional(to.text),
  serial: to.optional(to.text),
  assetTag: to.optional(to.text),
})

export const systemFactsCodec = to.record<pb.SystemFacts, model.SystemFacts>({
  vendor: to.optional(to.text),
  product: to.optional(to.text),
  version: to.optional(to.text),
  sku: to.optional(to.text),
  family: to.optional(to.text),
  serial: to.optional(to.text),
  uuid: to.optional(to.text),
  bios: to.optional(biosCodec),
  board: to.optional(boardCodec),
  chassis: to.optional(chassisCodec),
  bootMode: to.unless(0, bootModeCodec),
  secureBoot: to.optional(to.bool),
  tpmVersion: to.optional(to.text),
  lockdown: to.optional(to.text),
  hypervisor: to.optional(to.text),
})

export const cpuPackageCodec = to.record<pb.CpuPackage, model.CpuPackage>({
  id: to.number,
  vendor: to.optional(to.text),
  modelName: to.optional(to.text),
  family: to.optional(to.number),
  model: to.optional(to.number),
  stepping: to.optional(to.number),
  microcode: to.optional(to.text),
  cores: to.number,
  threads: to.number,
  baseKhz: to.optional(to.number),
  maxKhz: to.optional(to.number),
})

export const cpuThreadCodec = to.record<pb.CpuThread, model.CpuThread>({
  id: to.number,
  online: to.bool,
  package: to.optional(to.number),
  die: to.optional(to.number),
  core: to.optional(to.number),
  numaNode: to.optional(to.number),
  isolated: to.bool,
  tickless: to.bool,
  governor: to.optional(to.text),
})

export const cpuCacheCodec = to.record<pb.CpuCache, model.CpuCache>({
  level: to.number,
  kind: cpuCacheKindCodec,
  sizeBytes: to.optional(to.int64),
  sharedCpus: to.text,
})

export const cpuFactsCodec = to.record<pb.CpuFacts, model.CpuFacts>({
  architecture: to.optional(to.text),
  sockets: to.number,
  cores: to.number,
  threads: to.number,
  packages: to.list(cpuPackageCodec),
  cpus: to.list(cpuThreadCodec),
  caches: to.list(cpuCacheCodec),
  flags: to.texts,
  vulnerabilities: to.textMap,
  smt: to.optional(to.text),
  physicalAddressBits: to.optional(to.number),
  virtualAddressBits: to.optional(to.number),
})

export const hugePagesCodec = to.record<pb.HugePages, model.HugePages>({
  pageBytes: to.int64,
  total: to.int64,
})

export const numaNodeCodec = to.record<pb.NumaNode, model.NumaNode>({
  id: to.number,
  cpus: to.text,
  memoryBytes: to.optional(to.int64),
  distances: to.numbers,
  hugePages: to.list(hugePagesCodec),
})

export const numaFactsCodec = to.record<pb.NumaFacts, model.NumaFacts>({
  nodes: to.list(numaNodeCodec),
})

export const dimmCodec = to.record<pb.Dimm, model.Dimm>({
  locator: to.text,
  bank: to.optional(to.text),
  sizeBytes: to.optional(to.int64),
  type: to.optional(to.text),
  formFactor: to.optional(to.text),
  ecc: to.optional(to.bool),
  speedMts: to.optional(to.number),
  configuredMts: to.optional(to.number),
  manufacturer: to.optional(to.text),
  partNumber: to.optional(to.text),
  serial: to.optional(to.text),
  rank: to.optional(to.number),
  persistentBytes: to.optional(to.int64),
})

export const memoryFactsCodec = to.record<pb.MemoryFacts, model.MemoryFacts>({
  totalBytes: to.optional(to.int64),
  installedBytes: to.optional(to.int64),
  persistentBytes: to.optional(to.int64),
  slots: to.optional(to.number),
  errorCorrection: to.optional(to.text),
  dimms: to.list(dimmCodec),
  emptySlots: to.texts,
  hugePages: to.list(hugePagesCodec),
})

export const diskPathCodec = to.record<pb.DiskPath, model.DiskPath>({
  kernelName: to.text,
  deviceNumber: to.optional(to.text),
  pciAddress: to.optional(to.text),
  scsiAddress: to.optional(to.text),
  state: to.optional(to.text),
})

export const diskBayCodec = to.record<pb.DiskBay, model.DiskBay>({
  enclosure: to.text,
  slot: to.text,
  locatable: to.optional(to.bool),
})

export const raidVolumeCodec = to.record<pb.RaidVolume, model.RaidVolume>({
  driver: to.optional(to.text),
  level: to.optional(to.text),
})

export const diskHolderCodec = to.record<pb.DiskHolder, model.DiskHolder>({
  kind: diskHolderKindCodec,
  name: to.text,
})

export const diskPartitionCodec = to.record<pb.DiskPartition, model.DiskPartition>({
  number: to.number,
  kernelName: to.text,
  startBytes: to.optional(to.int64),
  sizeBytes: to.optional(to.int64),
  type: to.optional(to.text),
  uuid: to.optional(to.text),
  label: to.optional(to.text),
  content: to.optional(to.text),
  mountPoint: to.optional(to.text),
  holders: to.list(diskHolderCodec),
})

export const physicalDiskCodec = to.record<pb.PhysicalDisk, model.PhysicalDisk>({
  uid: to.text,
  identity: diskIdentityCodec,
  kernelName: to.text,
  paths: to.list(diskPathCodec),
  links: to.texts,
  vendor: to.optional(to.text),
  model: to.optional(to.text),
  serial: to.optional(to.text),
  wwid: to.optional(to.text),
  firmware: to.optional(to.text),
  transport: to.unless(0, diskTransportCodec),
  sizeBytes: to.optional(to.int64),
  logicalBlockBytes: to.optional(to.number),
  physicalBlockBytes: to.optional(to.number),
  optimalIoBytes: to.optional(to.number),
  rotational: to.optional(to.bool),
  rpm: to.optional(to.number),
  discard: to.optional(to.bool),
  volatileWriteCache: to.optional(to.bool),
  zoning: to.unless(0, diskZoningCodec),
  removable: to.optional(to.bool),
  readOnly: to.optional(to.bool),
  numaNode: to.optional(to.number),
  bay: to.optional(diskBayCodec),
  raid: to.optional(raidVolumeCodec),
  namespaceId: to.optional(to.number),
  partitions: to.list(diskPartitionCodec),
  holders: to.list(diskHolderCodec),
  usage: to.unless(0, diskUsageCodec),
  signature: to.text,
  mountPoint: to.optional(to.text),
})

export const controllerDiskCodec = to.record<pb.ControllerDisk, model.ControllerDisk>({
  uid: to.text,
  controller: to.optional(to.text),
  device: to.text,
  vendor: to.optional(to.text),
  model: to.optional(to.text),
  serial: to.optional(to.text),
  firmware: to.optional(to.text),
  sizeBytes: to.optional(to.int64),
})

export const diskFactsCodec = to.record<pb.DiskFacts, model.DiskFacts>({
  disks: to.list(physicalDiskCodec),
  controllerDisks: to.unlessEmpty(to.list(controllerDiskCodec)),
})

export const linkBondCodec = to.record<pb.LinkBond, model.LinkBond>({
  mode: to.optional(to.text),
  slaves: to.texts,
  activeSlave: to.optional(to.text),
  partnerMac: to.optional(to.text),
  lacpRate: to.optional(to.text),
  transmitHashPolicy: to.optional(to.text),
  minLinks: to.optional(to.number),
})

export const linkBridgeCodec = to.record<pb.LinkBridge, model.LinkBridge>({
  ports: to.texts,
  spanningTree: to.optional(to.bool),
  vlanFiltering: to.optional(to.bool),
})

export const linkVlanCodec = to.record<pb.LinkVlan, model.LinkVlan>({
  id: to.number,
  parent: to.optional(to.text),
})

export const linkOvsPortCodec = to.record<pb.LinkOvsPort, model.LinkOvsPort>({
  bridge: to.optional(to.text),
  port: to.optional(to.text),
  tag: to.optional(to.number),
})

export const linkSriovCodec = to.record<pb.LinkSriov, model.LinkSriov>({
  totalFunctions: to.number,
  enabledFunctions: to.optional(to.number),
})

export const linkNeighbourCodec = to.record<pb.LinkNeighbour, model.LinkNeighbour>({
  chassisId: to.text,
  systemName: to.optional(to.text),
  portId: to.text,
  portDescription: to.optional(to.text),
  vlanId: to.optional(to.number),
  maxFrameBytes: to.optional(to.number),
})

export const networkLinkCodec = to.record<pb.NetworkLink, model.NetworkLink>({
  name: to.text,
  kind: linkKindCodec,
  mac: to.optional(to.text),
  permanentMac: to.optional(to.text),
  mtu: to.optional(to.number),
  adminUp: to.optional(to.bool),
  carrier: to.optional(to.bool),
  operstate: to.optional(to.text),
  speedMbps: to.optional(to.number),
  duplex: to.unless(0, linkDuplexCodec),
  pciAddress: to.optional(to.text),
  numaNode: to.optional(to.number),
  driver: to.optional(to.text),
  driverVersion: to.optional(to.text),
  firmware: to.optional(to.text),
  vendorId: to.optional(to.text),
  deviceId: to.optional(to.text),
  portName: to.optional(to.text),
  master: to.optional(to.text),
  bond: to.optional(linkBondCodec),
  bridge: to.optional(linkBridgeCodec),
  vlan: to.optional(linkVlanCodec),
  ovs: to.optional(linkOvsPortCodec),
  sriov: to.optional(linkSriovCodec),
  physicalFunction: to.optional(to.text),
  neighbour: to.optional(linkNeighbourCodec),
  ipAddresses: to.unlessEmpty(to.texts),
  ipSubnets: to.unlessEmpty(to.texts),
})

export const nicFactsCodec = to.record<pb.NicFacts, model.NicFacts>({
  links: to.list(networkLinkCodec),
})

export const pciDeviceCodec = to.record<pb.PciDevice, model.PciDevice>({
  address: to.text,
  class: to.optional(to.text),
  vendorId: to.optional(to.text),
  deviceId: to.optional(to.text),
  subsystemVendorId: to.optional(to.text),
  subsystemDeviceId: to.optional(to.text),
  revision: to.optional(to.text),
  driver: to.optional(to.text),
  iommuGroup: to.optional(to.number),
  numaNode: to.optional(to.number),
  slot: to.optional(to.text),
  linkGts: to.optional(to.number),
  linkWidth: to.optional(to.number),
  maxLinkGts: to.optional(to.number),
  maxLinkWidth: to.optional(to.number),
  sriovTotalFunctions: to.optional(to.number),
  sriovEnabledFunctions: to.optional(to.number),
  physicalFunction: to.optional(to.text),
})

export const gpuCodec = to.record<pb.Gpu, model.Gpu>({
  pciAddress: to.text,
  vendor: to.optional(to.text),
  model: to.optional(to.text),
  memoryBytes: to.optional(to.int64),
  driverVersion: to.optional(to.text),
})

export const pciFactsCodec = to.record<pb.PciFacts, model.PciFacts>({
  devices: to.list(pciDeviceCodec),
  iommu: to.optional(to.bool),
  gpus: to.list(gpuCodec),
})

export const kernelModuleCodec = to.record<pb.KernelModule, model.KernelModule>({
  name: to.text,
  state: to.unless(0, kernelModuleStateCodec),
  version: to.optional(to.text),
})

export const clockFactsCodec = to.record<pb.ClockFacts, model.ClockFacts>({
  source: to.optional(to.text),
  service: to.optional(to.text),
  synchronized: to.optional(to.bool),
})

export const osFactsCodec = to.record<pb.OsFacts, model.OsFacts>({
  hostname: to.optional(to.text),
  distribution: to.optional(to.text),
  distributionVersion: to.optional(to.text),
  prettyName: to.optional(to.text),
  kernelRelease: to.optional(to.text),
  commandLine: to.optional(to.text),
  bootId: to.optional(to.text),
  machineId: to.optional(to.text),
  taints: to.texts,
  modules: to.list(kernelModuleCodec),
  kvmDevice: to.optional(to.bool),
  kvmNested: to.optional(to.bool),
  clock: to.optional(clockFactsCodec),
  watchdogs: to.texts,
})

export const bmcFactsCodec = to.record<pb.BmcFacts, model.BmcFacts>({
  present: to.bool,
  address: to.optional(to.text),
  addressSource: to.optional(to.text),
  mac: to.optional(to.text),
  vlanId: to.optional(to.number),
  firmware: to.optional(to.text),
  vendor: to.optional(to.text),
  product: to.optional(to.text),
  ipmiVersion: to.optional(to.text),
})

export const healthReasonCodec = to.record<pb.HealthReason, model.HealthReason>({
  code: to.text,
  message: to.text,
})

export const partHealthCodec = to.record<pb.PartHealth, model.PartHealth>({
  id: to.text,
  verdict: healthVerdictCodec,
  reasons: to.list(healthReasonCodec),
})

export const healthFactsCodec = to.record<pb.HealthFacts, model.HealthFacts>({
  disks: to.list(partHealthCodec),
  memoryModules: to.list(partHealthCodec),
  links: to.list(partHealthCodec),
  pciDevices: to.list(partHealthCodec),
  bmc: to.optional(partHealthCodec),
})

export const memoryReadingCodec = to.record<pb.MemoryReading, model.MemoryReading>({
  totalBytes: to.optional(to.int64),
  freeBytes: to.optional(to.int64),
  availableBytes: to.optional(to.int64),
  swapTotalBytes: to.optional(to.int64),
  swapFreeBytes: to.optional(to.int64),
})

export const loadReadingCodec = to.record<pb.LoadReading, model.LoadReading>({
  oneMinute: to.number,
  fiveMinutes: to.number,
  fifteenMinutes: to.number,
  cpuBusySeconds: to.optional(to.number),
})

export const clockReadingCodec = to.record<pb.ClockReading, model.ClockReading>({
  synchronized: to.optional(to.bool),
  offsetUs: to.optional(to.number),
  lastSyncAt: to.optional(to.time),
})

export const freeHugePagesCodec = to.record<pb.FreeHugePages, model.FreeHugePages>({
  pageBytes: to.int64,
  free: to.int64,
})

export const numaReadingCodec = to.record<pb.NumaReading, model.NumaReading>({
  id: to.number,
  freeBytes: to.optional(to.int64),
  hugePages: to.list(freeHugePagesCodec),
})

export const linkReadingCodec = to.record<pb.LinkReading, model.LinkReading>({
  name: to.text,
  carrierChanges: to.int64,
  receivedBytes: to.optional(to.int64),
  sentBytes: to.optional(to.int64),
})

export const diskReadingCodec = to.record<pb.DiskReading, model.DiskReading>({
  uid: to.text,
  collectedAt: to.time,
  temperatureCelsius: to.optional(to.number),
  powerOnHours: to.optional(to.int64),
  wearUsedPercent: to.optional(to.number),
  sparePercent: to.optional(to.number),
  mediaErrors: to.optional(to.int64),
  reallocatedSectors: to.optional(to.int64),
  pendingSectors: to.optional(to.int64),
  crcErrors: to.optional(to.int64),
  unsafeShutdowns: to.optional(to.int64),
  bytesWritten: to.optional(to.int64),
})

export const memoryModuleReadingCodec = to.record<pb.MemoryModuleReading, model.MemoryModuleReading>({
  id: to.text,
  correctableErrors: to.int64,
  uncorrectableErrors: to.int64,
})

export const bmcSensorCodec = to.record<pb.BmcSensor, model.BmcSensor>({
  name: to.text,
  value: to.number,
  unit: to.text,
  part: to.optional(to.text),
})

export const bmcReadingCodec = to.record<pb.BmcReading, model.BmcReading>({
  collectedAt: to.time,
  sensors: to.list(bmcSensorCodec),
  eventLogUsedPercent: to.optional(to.number),
})

export const portRatesCodec = to.record<pb.PortRates, model.PortRates>({
  receivedBytesPerSecond: to.number,
  sentBytesPerSecond: to.number,
})

export const portReadingCodec = to.record<pb.PortReading, model.PortReading>({
  id: to.text,
  receivedBytes: to.int64,
  sentBytes: to.int64,
  receivedPackets: to.int64,
  sentPackets: to.int64,
  receivedDrops: to.int64,
  sentDrops: to.int64,
  receivedErrors: to.int64,
  sentErrors: to.int64,
  rates: to.optional(portRatesCodec),
})

export const portReadingsCodec = to.record<pb.PortReadings, model.PortReadings>({
  collectedAt: to.time,
  ports: to.list(portReadingCodec),
})

export const machineRatesCodec = to.record<pb.MachineRates, model.MachineRates>({
  cpus: to.number,
  diskReadBytesPerSecond: to.number,
  diskWrittenBytesPerSecond: to.number,
  diskReadsPerSecond: to.number,
  diskWritesPerSecond: to.number,
  receivedBytesPerSecond: to.number,
  sentBytesPerSecond: to.number,
})

export const machineReadingCodec = to.record<pb.MachineReading, model.MachineReading>({
  uid: to.text,
  cpuSeconds: to.number,
  memoryBytes: to.int64,
  guestMemoryBytes: to.optional(to.int64),
  diskReadBytes: to.int64,
  diskWrittenBytes: to.int64,
  diskReads: to.int64,
  diskWrites: to.int64,
  receivedBytes: to.int64,
  sentBytes: to.int64,
  rates: to.optional(machineRatesCodec),
})

export const machineReadingsCodec = to.record<pb.MachineReadings, model.MachineReadings>({
  collectedAt: to.time,
  machines: to.list(machineReadingCodec),
  foreignMachines: to.optional(to.text),
})

export const hardwareReadingsCodec = to.record<pb.HardwareReadings, model.HardwareReadings>({
  node: to.text,
  collectedAt: to.time,
  memory: to.optional(memoryReadingCodec),
  load: to.optional(loadReadingCodec),
  uptimeSeconds: to.optional(to.number),
  clock: to.optional(clockReadingCodec),
  numa: to.list(numaReadingCodec),
  links: to.list(linkReadingCodec),
  gaps: to.list(gapCodec),
  disks: to.list(diskReadingCodec),
  memoryModules: to.list(memoryModuleReadingCodec),
  bmc: to.optional(bmcReadingCodec),
  ports: to.optional(portReadingsCodec),
  machines: to.optional(machineReadingsCodec),
})
