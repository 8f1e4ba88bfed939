// Made of keelson/v1/bridge.proto by `make gen`.
import type * as model from '../model/bridge.ts'
import type * as pb from '../keelson/v1/bridge.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const bridgeDatapathCodec = to.defaulting(to.oneOf<pb.BridgeDatapath, model.BridgeDatapath>({ 1: 'System', 2: 'Userspace' }), 0, 'System')

export const bridgePhaseCodec = to.oneOf<pb.BridgePhase, model.BridgePhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed', 4: 'Deleting' })

export const bondModeCodec = to.defaulting(to.oneOf<pb.BondMode, model.BondMode>({ 1: 'ActiveBackup', 2: 'BalanceSlb', 3: 'BalanceTcp' }), 0, 'ActiveBackup')

export const lacpModeCodec = to.defaulting(to.oneOf<pb.LacpMode, model.LacpMode>({ 1: 'Off', 2: 'Active', 3: 'Passive' }), 0, 'Off')

export const bridgeBondCodec = to.record<pb.BridgeBond, model.BridgeBond>({
  name: to.text,
  links: to.texts,
  mode: bondModeCodec,
  lacp: lacpModeCodec,
})

export const bridgeSpecCodec = to.record<pb.BridgeSpec, model.BridgeSpec>({
  node: to.text,
  ports: to.texts,
  datapath: bridgeDatapathCodec,
  bonds: to.unlessEmpty(to.list(bridgeBondCodec)),
  accessVlans: to.unlessEmpty(to.numberMap),
  mtuBytes: to.optional(to.number),
  trial: to.unless(false, to.bool),
})

export const bridgeStatusCodec = to.record<pb.BridgeStatus, model.BridgeStatus>({
  phase: bridgePhaseCodec,
  message: to.text,
  noCarrier: to.unless(false, to.bool),
  noDefaultRoute: to.unless(false, to.bool),
})

export const bridgeCodec = to.record<pb.Bridge, model.Bridge>({
  meta: to.required(objectMetaCodec),
  spec: to.required(bridgeSpecCodec),
  status: to.required(bridgeStatusCodec),
})
