// Made of keelson/agent/v1/agent.proto by `make gen`.
import type * as model from '../model/agent.ts'
import type * as pb from '../keelson/agent/v1/agent.ts'
import * as to from '../../codec/record.ts'
import * as words from '../../codec/words.ts'
import { importChunkCodec } from './vm_import.ts'
import { noQuorumPolicyCodec, nodeReplicationCodec, replicationProtocolCodec, replicationStateCodec } from './replication.ts'
import { nodeHypervisorCodec } from './node.ts'
import { hardwareReadingsCodec } from './hardware.ts'
import { poolEncryptionCodec, storagePoolKindCodec } from './storage_pool.ts'
import { replicaRoleCodec } from './volume.ts'
import { snapshotMethodCodec } from './snapshot.ts'

export const archiveActionCodec = to.oneOf<pb.ArchiveAction, model.ArchiveAction>({ 1: 'Append', 2: 'Stage', 3: 'Replace', 4: 'Delete' })

export const intentCodec = to.oneOf<pb.Intent, model.Intent>({ 1: 'Present', 2: 'Absent' })

export const diskTaskTypeCodec = to.oneOf<pb.DiskTaskType, model.DiskTaskType>({ 1: 'Locate', 2: 'Wipe' })

export const firstSyncCodec = to.oneOf<pb.FirstSync, model.FirstSync>({ 1: 'Skip', 2: 'Full' })

export const itemPhaseCodec = to.oneOf<pb.ItemPhase, model.ItemPhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed', 4: 'Absent' })

export const importWriteCodec = to.record<pb.ImportWrite, model.ImportWrite>({
  id: to.text,
  volumeUid: to.text,
  chunk: to.required(importChunkCodec),
  hashedRange: to.optional(importChunkCodec),
  session: to.optional(to.text),
})

export const importWriteResultCodec = to.record<pb.ImportWriteResult, model.ImportWriteResult>({
  id: to.text,
  written: to.bool,
  error: to.text,
  hashes: to.unlessEmpty(to.texts),
})

export const stateFileMessageCodec = to.record<pb.StateFileMessage, model.StateFileMessage>({
  id: to.text,
  json: to.text,
  data: to.bytes,
})

export const nodeTrustCodec = to.record<pb.NodeTrust, model.NodeTrust>({
  issuer: to.text,
  trusted: to.texts,
})

export const trustNoticeCodec = to.record<pb.TrustNotice, model.TrustNotice>({
  wanted: to.required(nodeTrustCodec),
  wantsReport: to.bool,
})

export const archiveWriteCodec = to.record<pb.ArchiveWrite, model.ArchiveWrite>({
  id: to.int64,
  action: archiveActionCodec,
  frames: to.bytes,
  offsetBytes: to.int64,
})

export const archiveAnswerCodec = to.record<pb.ArchiveAnswer, model.ArchiveAnswer>({
  id: to.int64,
  refusal: to.text,
})

export const archiveFileCodec = to.record<pb.ArchiveFile, model.ArchiveFile>({
  revision: to.int64,
  checkpointBytes: to.int64,
  sizeBytes: to.int64,
})

export const coordinatorAddressesCodec = to.record<pb.CoordinatorAddresses, model.CoordinatorAddresses>({
  addresses: to.texts,
})

export const sshTargetCodec = to.record<pb.SshTarget, model.SshTarget>({
  networkUid: to.text,
  networkKey: to.number,
  mtuBytes: to.number,
  address: to.text,
  macAddress: to.text,
  sourceAddress: to.text,
  guestVolume: to.optional(to.text),
})

export const consoleInputCodec = to.record<pb.ConsoleInput, model.ConsoleInput>({
  id: to.int64,
  machineUid: to.text,
  data: to.bytes,
  closes: to.bool,
  display: to.optional(to.bool),
  acknowledgedBytes: to.optional(to.number),
  ssh: to.optional(sshTargetCodec),
})

export const consoleOutputCodec = to.record<pb.ConsoleOutput, model.ConsoleOutput>({
  id: to.int64,
  data: to.bytes,
  ended: to.text,
  stopped: to.optional(to.bool),
})

export const screenQuestionCodec = to.record<pb.ScreenQuestion, model.ScreenQuestion>({
  id: to.int64,
  machineUid: to.text,
})

export const screenPictureCodec = to.record<pb.ScreenPicture, model.ScreenPicture>({
  id: to.int64,
  png: to.bytes,
  refusal: to.text,
})

export const holdersQuestionCodec = to.record<pb.HoldersQuestion, model.HoldersQuestion>({
  id: to.int64,
  volumeUids: to.texts,
})

export const holdersAnswerCodec = to.record<pb.HoldersAnswer, model.HoldersAnswer>({
  id: to.int64,
  holders: to.texts,
})

export const systemDiskProblemCodec = to.record<pb.SystemDiskProblem, model.SystemDiskProblem>({
  full: to.bool,
  message: to.text,
})

export const sealedPositionCodec = to.record<pb.SealedPosition, model.SealedPosition>({
  term: to.text,
  sequence: to.int64,
  seal: to.text,
  revocations: to.optional(to.text),
})

export const helloCodec = to.record<pb.Hello, model.Hello>({
  node: to.text,
  agentVersion: to.text,
  ledgerGeneration: to.int64,
  clusterId: to.text,
  capabilities: to.texts,
  bootId: to.text,
  os: to.text,
  simulated: to.bool,
  cpuCount: to.number,
  memoryBytes: to.int64,
  replication: to.optional(nodeReplicationCodec),
  takesDeltas: to.unless(false, to.bool),
  tellsHolders: to.unless(false, to.bool),
  itemKinds: to.unlessEmpty(to.texts),
  opensConsoles: to.unless(false, to.bool),
  capturesScreens: to.optional(to.bool),
  opensDisplays: to.optional(to.bool),
  opensSsh: to.optional(to.bool),
  setsGuestPasswords: to.optional(to.bool),
  transferAddress: to.optional(to.text),
  hypervisor: to.optional(nodeHypervisorCodec),
  systemDiskProblem: to.optional(systemDiskProblemCodec),
  ledgerPosition: to.optional(sealedPositionCodec),
  archivePosition: to.optional(sealedPositionCodec),
  archiveFile: to.optional(archiveFileCodec),
  summarizesLedger: to.optional(to.bool),
})

export const welcomeCodec = to.record<pb.Welcome, model.Welcome>({
  clusterId: to.text,
  heartbeatIntervalMs: to.number,
  inventoryHashes: to.textMap,
  wantsStored: to.optional(to.bool),
  confirmsHistory: to.optional(to.bool),
  hold: to.optional(to.text),
})

export const heartbeatCodec = to.record<pb.Heartbeat, model.Heartbeat>({
  readings: to.optional(hardwareReadingsCodec),
  ledgerGeneration: to.int64,
  sentAt: to.optional(to.time),
  failedJobs: to.unlessEmpty(to.texts),
})

export const encryptedPoolCodec = to.record<pb.EncryptedPool, model.EncryptedPool>({
  path: to.text,
  disks: to.texts,
  encryption: to.required(poolEncryptionCodec),
})

export const desiredPoolCodec = to.record<pb.DesiredPool, model.DesiredPool>({
  uid: to.text,
  name: to.text,
  kind: storagePoolKindCodec,
  path: to.text,
  intent: intentCodec,
  disks: to.unlessEmpty(to.texts),
  wipe: to.unless(false, to.bool),
  encrypted: to.optional(encryptedPoolCodec),
  provisioned: to.optional(to.bool),
  adopted: to.optional(to.bool),
})

export const desiredPeerCodec = to.record<pb.DesiredPeer, model.DesiredPeer>({
  node: to.text,
  nodeId: to.number,
  address: to.text,
  port: to.number,
  minor: to.number,
  role: replicaRoleCodec,
})

export const desiredReplicationCodec = to.record<pb.DesiredReplication, model.DesiredReplication>({
  address: to.text,
  peers: to.list(desiredPeerCodec),
  secret: to.text,
  protocol: replicationProtocolCodec,
  quorum: to.bool,
  onNoQuorum: noQuorumPolicyCodec,
  options: to.textMap,
  firstSync: to.unless(0, firstSyncCodec),
  primary: to.bool,
  twoPrimariesUntil: to.optional(to.time),
  syncPaused: to.bool,
  parked: to.bool,
  verifyToken: to.text,
  discardChanges: to.bool,
  useOldData: to.bool,
  quorumOverride: to.optional(to.text),
  epoch: to.optional(to.int64),
  unconfirmed: to.optional(to.bool),
  clearOutdated: to.optional(to.bool),
  copies: to.optional(to.number),
  mayReset: to.optional(to.bool),
  hasSecondPrimary: to.optional(to.bool),
})

export const desiredReplicaCodec = to.record<pb.DesiredReplica, model.DesiredReplica>({
  volumeUid: to.text,
  volume: to.text,
  poolUid: to.text,
  role: replicaRoleCodec,
  sizeBytes: to.int64,
  sourceSnapshotUid: to.text,
  intent: intentCodec,
  provisioned: to.bool,
  drbdNodeId: to.optional(to.number),
  drbdMinor: to.optional(to.number),
  drbdPort: to.optional(to.number),
  replication: to.optional(desiredReplicationCodec),
  filesystem: to.unless('', words.filesystem),
  alias: to.optional(to.text),
  offline: to.optional(to.bool),
})

export const desiredSnapshotCodec = to.record<pb.DesiredSnapshot, model.DesiredSnapshot>({
  uid: to.text,
  name: to.text,
  volumeUid: to.text,
  poolUid: to.text,
  intent: intentCodec,
  provisioned: to.bool,
  quiet: to.optional(to.bool),
  ofForeignData: to.optional(to.bool),
})

export const desiredHoldCodec = to.record<pb.DesiredHold, model.DesiredHold>({
  uid: to.text,
  volumeUids: to.texts,
  leaseMs: to.int64,
  intent: intentCodec,
})

export const desiredDiskTaskCodec = to.record<pb.DesiredDiskTask, model.DesiredDiskTask>({
  id: to.text,
  diskUid: to.text,
  type: diskTaskTypeCodec,
  until: to.time,
})

export const desiredItemCodec = to.record<pb.DesiredItem, model.DesiredItem>({
  kind: to.text,
  uid: to.text,
  intent: intentCodec,
  spec: to.required(to.plain),
})

export const transferPeerCodec = to.record<pb.TransferPeer, model.TransferPeer>({
  node: to.text,
  uid: to.text,
  address: to.text,
})

export const desiredTransferCodec = to.record<pb.DesiredTransfer, model.DesiredTransfer>({
  id: to.text,
  source: to.required(transferPeerCodec),
  target: to.required(transferPeerCodec),
  snapshotUids: to.texts,
  volumeUid: to.optional(to.text),
  snapshotSizesBytes: to.list(to.int64),
  replicated: to.bool,
  bytesPerSecond: to.optional(to.int64),
})

export const desiredStateCodec = to.record<pb.DesiredState, model.DesiredState>({
  clusterId: to.text,
  node: to.text,
  generation: to.int64,
  pools: to.list(desiredPoolCodec),
  replicas: to.list(desiredReplicaCodec),
  snapshots: to.list(desiredSnapshotCodec),
  holds: to.unlessEmpty(to.list(desiredHoldCodec)),
  diskTasks: to.unlessEmpty(to.list(desiredDiskTaskCodec)),
  items: to.unlessEmpty(to.list(desiredItemCodec)),
  transfers: to.unlessEmpty(to.list(desiredTransferCodec)),
  position: to.optional(sealedPositionCodec),
})

export const desiredDeltaCodec = to.record<pb.DesiredDelta, model.DesiredDelta>({
  baseGeneration: to.int64,
  next: to.required(desiredStateCodec),
  unnamed: to.texts,
})

export const guestPasswordQuestionCodec = to.record<pb.GuestPasswordQuestion, model.GuestPasswordQuestion>({
  id: to.int64,
  vmUid: to.text,
  user: to.text,
  password: to.text,
})

export const guestPasswordAnswerCodec = to.record<pb.GuestPasswordAnswer, model.GuestPasswordAnswer>({
  id: to.int64,
  refusal: to.text,
})

export const poolKeyQuestionCodec = to.record<pb.PoolKeyQuestion, model.PoolKeyQuestion>({
  id: to.int64,
  poolUid: to.text,
  recoveryKey: to.optional(to.text),
})

export const poolKeyAnswerCodec = to.record<pb.PoolKeyAnswer, model.PoolKeyAnswer>({
  id: to.int64,
  recoveryKey: to.text,
  refusal: to.text,
})

export const foreignDataQuestionCodec = to.record<pb.ForeignDataQuestion, model.ForeignDataQuestion>({
  id: to.int64,
  deleteUid: to.optional(to.text),
})

export const dataGenerationCodec = to.record<pb.DataGeneration, model.DataGeneration>({
  current: to.text,
  ancestors: to.texts,
  consistent: to.bool,
  outdated: to.bool,
  wasPrimary: to.bool,
  replicas: to.number,
})

export const foundCopyCodec = to.record<pb.FoundCopy, model.FoundCopy>({
  uid: to.text,
  name: to.text,
  poolUid: to.text,
  sizeBytes: to.int64,
  allocatedBytes: to.int64,
  snapshots: to.number,
  holdsName: to.bool,
  holder: to.text,
  generation: to.optional(dataGenerationCodec),
})

export const foreignDataAnswerCodec = to.record<pb.ForeignDataAnswer, model.ForeignDataAnswer>({
  id: to.int64,
  copies: to.list(foundCopyCodec),
  problems: to.texts,
})

export const observedPoolCodec = to.record<pb.ObservedPool, model.ObservedPool>({
  uid: to.text,
  phase: itemPhaseCodec,
  message: to.text,
  totalBytes: to.int64,
  freeBytes: to.int64,
  reflink: to.bool,
  orphans: to.texts,
  metadataTotalBytes: to.unless(0n, to.int64),
  metadataFreeBytes: to.unless(0n, to.int64),
  unzeroed: to.unless(false, to.bool),
  locked: to.optional(to.bool),
  sectorBytes: to.optional(to.number),
})

export const knownPeersCodec = to.record<pb.KnownPeers, model.KnownPeers>({
  epoch: to.int64,
  nodes: to.texts,
  hasDisk: to.bool,
})

export const observedReplicaCodec = to.record<pb.ObservedReplica, model.ObservedReplica>({
  volumeUid: to.text,
  phase: itemPhaseCodec,
  message: to.text,
  devicePath: to.text,
  kernelDevice: to.text,
  sizeBytes: to.int64,
  allocatedBytes: to.int64,
  replication: to.optional(replicationStateCodec),
  filesystem: to.unless('', to.text),
  verifiedToken: to.unless('', to.text),
  takenPort: to.unless(0, to.number),
  copiedBytes: to.optional(to.int64),
  receivedTransfer: to.optional(to.text),
  epoch: to.optional(to.int64),
  knownPeers: to.optional(knownPeersCodec),
  configured: to.optional(to.bool),
  copies: to.optional(to.number),
})

export const observedSnapshotCodec = to.record<pb.ObservedSnapshot, model.ObservedSnapshot>({
  uid: to.text,
  phase: itemPhaseCodec,
  message: to.text,
  method: to.unless(0, snapshotMethodCodec),
  sizeBytes: to.int64,
  allocatedBytes: to.int64,
  copiedBytes: to.int64,
})

export const observedHoldCodec = to.record<pb.ObservedHold, model.ObservedHold>({
  uid: to.text,
  phase: itemPhaseCodec,
  message: to.text,
  heldMs: to.int64,
  confirmed: to.optional(to.bool),
})

export const observedDiskTaskCodec = to.record<pb.ObservedDiskTask, model.ObservedDiskTask>({
  id: to.text,
  phase: itemPhaseCodec,
  message: to.text,
})

export const observedItemCodec = to.record<pb.ObservedItem, model.ObservedItem>({
  kind: to.text,
  uid: to.text,
  phase: itemPhaseCodec,
  message: to.text,
  status: to.required(to.plain),
})

export const observedStateCodec = to.record<pb.ObservedState, model.ObservedState>({
  appliedGeneration: to.int64,
  full: to.bool,
  pools: to.list(observedPoolCodec),
  replicas: to.list(observedReplicaCodec),
  snapshots: to.list(observedSnapshotCodec),
  observedAt: to.time,
  holds: to.unlessEmpty(to.list(observedHoldCodec)),
  diskTasks: to.unlessEmpty(to.list(observedDiskTaskCodec)),
  items: to.unlessEmpty(to.list(observedItemCodec)),
  stored: to.optional(desiredStateCodec),
})
