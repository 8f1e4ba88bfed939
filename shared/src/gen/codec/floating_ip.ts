// Made of keelson/v1/floating_ip.proto by `make gen`.
import type * as model from '../model/floating_ip.ts'
import type * as pb from '../keelson/v1/floating_ip.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const floatingIpPhaseCodec = to.oneOf<pb.FloatingIpPhase, model.FloatingIpPhase>({ 1: 'Reserved', 2: 'Assigned', 3: 'Unreachable' })

export const floatingIpSpecCodec = to.record<pb.FloatingIpSpec, model.FloatingIpSpec>({
  network: to.text,
  address: to.text,
  virtualMachine: to.text,
  internalNetwork: to.optional(to.text),
})

export const floatingIpStatusCodec = to.record<pb.FloatingIpStatus, model.FloatingIpStatus>({
  address: to.text,
  phase: floatingIpPhaseCodec,
  message: to.text,
  internalAddress: to.text,
  internalNetwork: to.optional(to.text),
})

export const floatingIpCodec = to.record<pb.FloatingIp, model.FloatingIp>({
  meta: to.required(objectMetaCodec),
  spec: to.required(floatingIpSpecCodec),
  status: to.required(floatingIpStatusCodec),
})
