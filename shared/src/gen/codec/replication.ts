// Made of keelson/v1/replication.proto by `make gen`.
import type * as model from '../model/replication.ts'
import type * as pb from '../keelson/v1/replication.ts'
import * as to from '../../codec/record.ts'

export const replicationProtocolCodec = to.oneOf<pb.ReplicationProtocol, model.ReplicationProtocol>({ 1: 'A', 2: 'B', 3: 'C' })

export const quorumModeCodec = to.oneOf<pb.QuorumMode, model.QuorumMode>({ 1: 'Auto', 2: 'Majority', 3: 'Off' })

export const noQuorumPolicyCodec = to.oneOf<pb.NoQuorumPolicy, model.NoQuorumPolicy>({ 1: 'SuspendIO', 2: 'IOError' })

export const tieBreakerModeCodec = to.defaulting(to.oneOf<pb.TieBreakerMode, model.TieBreakerMode>({ 1: 'Auto', 2: 'Never' }), 0, 'Auto')

export const resyncStateCodec = to.oneOf<pb.ResyncState, model.ResyncState>({ 1: 'Running', 2: 'Waiting', 3: 'Paused' })

export const transitEncryptionPhaseCodec = to.oneOf<pb.TransitEncryptionPhase, model.TransitEncryptionPhase>({ 1: 'Disabled', 2: 'Enabling', 3: 'Enabled', 4: 'Disabling', 5: 'Removing' })

export const replicationPolicyCodec = to.record<pb.ReplicationPolicy, model.ReplicationPolicy>({
  always: to.unless(false, to.bool),
  protocol: to.unless(0, replicationProtocolCodec),
  quorum: to.unless(0, quorumModeCodec),
  onNoQuorum: to.unless(0, noQuorumPolicyCodec),
  options: to.unlessEmpty(to.textMap),
  tieBreakerMode: to.unless(0, tieBreakerModeCodec),
})

export const peerStateCodec = to.record<pb.PeerState, model.PeerState>({
  node: to.text,
  connection: to.text,
  role: to.text,
  disk: to.text,
  replication: to.text,
  outOfSyncBytes: to.int64,
})

export const replicationStateCodec = to.record<pb.ReplicationState, model.ReplicationState>({
  role: to.text,
  disk: to.text,
  suspended: to.texts,
  quorum: to.optional(to.bool),
  peers: to.list(peerStateCodec),
})

export const nodeReplicationCodec = to.record<pb.NodeReplication, model.NodeReplication>({
  address: to.text,
  moduleVersion: to.text,
  toolsVersion: to.text,
  maximumReplicas: to.number,
  quorum: to.bool,
  limits: to.texts,
})

export const replicationSettingsCodec = to.record<pb.ReplicationSettings, model.ReplicationSettings>({
  heal: to.bool,
  healAfterMs: to.int64,
  healMaximumOfflinePercent: to.number,
  resyncsPerNode: to.number,
  resyncPaused: to.bool,
  evacuateFailingDisks: to.bool,
})

export const resyncCodec = to.record<pb.Resync, model.Resync>({
  volume: to.text,
  toNode: to.text,
  fromNode: to.text,
  state: resyncStateCodec,
  remainingBytes: to.int64,
  rateBytes: to.int64,
  expectedAt: to.optional(to.time),
  priority: to.number,
})

export const nodeTransitEncryptionCodec = to.record<pb.NodeTransitEncryption, model.NodeTransitEncryption>({
  node: to.text,
  address: to.text,
  publicKey: to.text,
  encrypted: to.bool,
  problem: to.text,
})

export const transitEncryptionCodec = to.record<pb.TransitEncryption, model.TransitEncryption>({
  phase: transitEncryptionPhaseCodec,
  nodes: to.list(nodeTransitEncryptionCodec),
})
