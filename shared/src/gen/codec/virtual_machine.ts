// Made of keelson/v1/virtual_machine.proto by `make gen`.
import * as constants from '../../model/index.ts'
import type * as model from '../model/virtual_machine.ts'
import type * as pb from '../keelson/v1/virtual_machine.ts'
import * as to from '../../codec/record.ts'
import { volumeSpecCodec } from './volume.ts'
import { computeDemandCodec, placementRulesCodec, volumeLocalityCodec } from './placement_demand.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'

export const runPolicyCodec = to.defaulting(to.oneOf<pb.RunPolicy, model.RunPolicy>({ 1: 'Always', 2: 'Halted', 3: 'Manual', 4: 'RerunOnFailure', 5: 'Once' }), 0, 'Always')

export const evictionPolicyCodec = to.defaulting(to.oneOf<pb.EvictionPolicy, model.EvictionPolicy>({ 1: 'Migrate', 2: 'MigrateOrRestart', 3: 'Restart', 4: 'Block' }), 0, 'Migrate')

export const virtualMachinePhaseCodec = to.oneOf<pb.VirtualMachinePhase, model.VirtualMachinePhase>({ 1: 'Pending', 2: 'Starting', 3: 'Running', 4: 'Migrating', 5: 'Stopping', 6: 'Stopped', 7: 'Failed', 8: 'Unknown', 9: 'Deleting' })

export const diskBusCodec = to.defaulting(to.oneOf<pb.DiskBus, model.DiskBus>({ 1: 'Virtio', 2: 'Scsi', 3: 'Sata', 4: 'Firmware' }), 0, 'Virtio')

export const interfaceModelCodec = to.defaulting(to.oneOf<pb.InterfaceModel, model.InterfaceModel>({ 1: 'Virtio', 2: 'E1000e' }), 0, 'Virtio')

export const powerActionCodec = to.oneOf<pb.PowerAction, model.PowerAction>({ 1: 'Start', 2: 'Stop', 3: 'Restart' })

export const newVolumeCodec = to.record<pb.NewVolume, model.NewVolume>({
  name: to.text,
  spec: to.required(volumeSpecCodec),
  keep: to.bool,
})

export const virtualMachineDiskCodec = to.record<pb.VirtualMachineDisk, model.VirtualMachineDisk>({
  name: to.text,
  source: to.choice({ volume: to.text, newVolume: newVolumeCodec }),
  bus: diskBusCodec,
  readOnly: to.bool,
  sectorSizeBytes: to.optional(to.number),
})

export const virtualMachineInterfaceCodec = to.record<pb.VirtualMachineInterface, model.VirtualMachineInterface>({
  name: to.text,
  network: to.text,
  macAddress: to.text,
  ipAddresses: to.texts,
  reservedBitsPerSecond: to.optional(to.int64),
  model: to.optional(interfaceModelCodec),
  limitBitsPerSecond: to.optional(to.int64),
})

export const cloudInitCodec = to.record<pb.CloudInit, model.CloudInit>({
  sshKeys: to.texts,
  userData: to.text,
  loginUser: to.optional(to.text),
  installGuestAgent: to.optional(to.bool),
})

export const virtualMachineStartOrderCodec = to.record<pb.VirtualMachineStartOrder, model.VirtualMachineStartOrder>({
  order: to.number,
  waitForGuestAgent: to.bool,
  delaySeconds: to.number,
  timeoutSeconds: to.number,
})

export const virtualMachineSpecCodec = to.record<pb.VirtualMachineSpec, model.VirtualMachineSpec>({
  runPolicy: runPolicyCodec,
  compute: to.required(computeDemandCodec),
  rules: to.required(placementRulesCodec, constants.NO_RULES),
  disks: to.list(virtualMachineDiskCodec),
  interfaces: to.list(virtualMachineInterfaceCodec),
  volumeLocality: volumeLocalityCodec,
  evictionPolicy: evictionPolicyCodec,
  priority: to.number,
  cloudInit: to.optional(cloudInitCodec),
  deletionProtection: to.optional(to.bool),
  displayName: to.optional(to.text),
  description: to.optional(to.text),
  smbiosUuid: to.optional(to.text),
  startOrder: to.optional(virtualMachineStartOrderCodec),
})

export const numaReservationCodec = to.record<pb.NumaReservation, model.NumaReservation>({
  numaNode: to.number,
  cpuIds: to.numbers,
  memoryBytes: to.int64,
})

export const deviceReservationCodec = to.record<pb.DeviceReservation, model.DeviceReservation>({
  demandIndex: to.number,
  pciAddress: to.text,
})

export const hostReservationCodec = to.record<pb.HostReservation, model.HostReservation>({
  cpuMillis: to.int64,
  memoryBytes: to.int64,
  overheadBytes: to.int64,
  hugepageBytes: to.int64,
  hugepageSizeBytes: to.int64,
  numaNodes: to.list(numaReservationCodec),
  devices: to.list(deviceReservationCodec),
  heldCompute: to.optional(computeDemandCodec),
})

export const virtualMachineDiskStatusCodec = to.record<pb.VirtualMachineDiskStatus, model.VirtualMachineDiskStatus>({
  name: to.text,
  volume: to.text,
  local: to.bool,
  message: to.text,
})

export const virtualMachineInterfaceStatusCodec = to.record<pb.VirtualMachineInterfaceStatus, model.VirtualMachineInterfaceStatus>({
  name: to.text,
  network: to.text,
  macAddress: to.text,
  ipAddresses: to.texts,
  observedIpAddresses: to.texts,
  message: to.text,
  portKey: to.optional(to.number),
  outside: to.optional(to.bool),
})

export const guestAddressesCodec = to.record<pb.GuestAddresses, model.GuestAddresses>({
  interface: to.text,
  ipAddresses: to.texts,
})

export const engineReportCodec = to.record<pb.EngineReport, model.EngineReport>({
  name: to.text,
  phase: virtualMachinePhaseCodec,
  node: to.text,
  message: to.text,
  startedAt: to.optional(to.time),
  addresses: to.list(guestAddressesCodec),
  observedGeneration: to.optional(to.int64),
})

export const failoverVerdictCodec = to.record<pb.FailoverVerdict, model.FailoverVerdict>({
  automatic: to.bool,
  reason: to.text,
  message: to.text,
})

export const virtualMachineRollbackCodec = to.record<pb.VirtualMachineRollback, model.VirtualMachineRollback>({
  snapshot: to.text,
  operation: to.text,
  restoring: to.bool,
  runPolicy: runPolicyCodec,
  poweredOn: to.bool,
  backup: to.optional(to.text),
  snapshotOperation: to.optional(to.text),
  restoreOperation: to.optional(to.text),
  failure: to.optional(to.text),
})

export const virtualMachineRescueCodec = to.record<pb.VirtualMachineRescue, model.VirtualMachineRescue>({
  image: to.text,
  volume: to.text,
  instanceId: to.text,
  cloudInit: to.required(cloudInitCodec),
  wasStopped: to.bool,
})

export const virtualMachineStatusCodec = to.record<pb.VirtualMachineStatus, model.VirtualMachineStatus>({
  phase: virtualMachinePhaseCodec,
  conditions: to.list(conditionCodec),
  node: to.text,
  targetNode: to.text,
  reserved: to.optional(hostReservationCodec),
  targetReserved: to.optional(hostReservationCodec),
  disks: to.list(virtualMachineDiskStatusCodec),
  interfaces: to.list(virtualMachineInterfaceStatusCodec),
  startedAt: to.optional(to.time),
  standbyNode: to.text,
  lastNode: to.unless('', to.text),
  engine: to.optional(engineReportCodec),
  starts: to.optional(to.number),
  poweredOn: to.optional(to.bool),
  failover: to.optional(failoverVerdictCodec),
  rollback: to.optional(virtualMachineRollbackCodec),
  sourceUid: to.optional(to.text),
  machineType: to.optional(to.text),
  rescue: to.optional(virtualMachineRescueCodec),
  reinstalls: to.optional(to.number),
  closedReason: to.optional(to.text),
})

export const virtualMachineCodec = to.record<pb.VirtualMachine, model.VirtualMachine>({
  meta: to.required(objectMetaCodec),
  spec: to.required(virtualMachineSpecCodec),
  status: to.required(virtualMachineStatusCodec),
})

export const plannedImportCodec = to.record<pb.PlannedImport, model.PlannedImport>({
  name: to.text,
  node: to.text,
  problem: to.text,
  runsOut: to.text,
})

export const addedNodesCodec = to.record<pb.AddedNodes, model.AddedNodes>({
  like: to.texts,
})

export const vmEngineStatusCodec = to.record<pb.VmEngineStatus, model.VmEngineStatus>({
  setting: to.text,
  kubevirtInstalled: to.bool,
  engine: to.text,
})

export const vmDefaultsCodec = to.record<pb.VmDefaults, model.VmDefaults>({
  vcpus: to.number,
  memoryBytes: to.int64,
  diskBytes: to.int64,
  storageClass: to.text,
  network: to.text,
  cloudInit: to.bool,
  sshKeys: to.texts,
  replicas: to.optional(to.number),
})
