// Made of keelson/v1/load_balancer.proto by `make gen`.
import type * as model from '../model/load_balancer.ts'
import type * as pb from '../keelson/v1/load_balancer.ts'
import * as to from '../../codec/record.ts'
import { trafficProtocolCodec } from './security_group.ts'
import { objectMetaCodec } from './common.ts'

export const loadBalancerPortCodec = to.record<pb.LoadBalancerPort, model.LoadBalancerPort>({
  protocol: trafficProtocolCodec,
  port: to.number,
  targetPort: to.number,
})

export const loadBalancerSpecCodec = to.record<pb.LoadBalancerSpec, model.LoadBalancerSpec>({
  router: to.text,
  network: to.text,
  address: to.text,
  machineSelector: to.text,
  ports: to.list(loadBalancerPortCodec),
  unchecked: to.bool,
  ipv6: to.optional(to.bool),
})

export const loadBalancerMachineCodec = to.record<pb.LoadBalancerMachine, model.LoadBalancerMachine>({
  name: to.text,
  address: to.text,
  message: to.text,
})

export const loadBalancerStatusCodec = to.record<pb.LoadBalancerStatus, model.LoadBalancerStatus>({
  address: to.text,
  machines: to.list(loadBalancerMachineCodec),
})

export const loadBalancerCodec = to.record<pb.LoadBalancer, model.LoadBalancer>({
  meta: to.required(objectMetaCodec),
  spec: to.required(loadBalancerSpecCodec),
  status: to.required(loadBalancerStatusCodec),
})
