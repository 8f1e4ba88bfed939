// Made of keelson/v1/network.proto by `make gen`.
import type * as model from '../model/network.ts'
import type * as pb from '../keelson/v1/network.ts'
import * as to from '../../codec/record.ts'
import { conditionCodec, objectMetaCodec } from './common.ts'
import { portReadingCodec } from './hardware.ts'

export const networkKindCodec = to.defaulting(to.oneOf<pb.NetworkKind, model.NetworkKind>({ 1: 'Vxlan', 2: 'Geneve', 3: 'Vlan', 4: 'Flat' }), 0, 'Geneve')

export const networkPhaseCodec = to.oneOf<pb.NetworkPhase, model.NetworkPhase>({ 1: 'Pending', 2: 'Ready', 3: 'Degraded', 4: 'Deleting' })

export const bridgeMappingCodec = to.record<pb.BridgeMapping, model.BridgeMapping>({
  nodeSelector: to.text,
  bridge: to.text,
})

export const routeCodec = to.record<pb.Route, model.Route>({
  destination: to.text,
  nextHop: to.text,
})

export const dhcpOptionsCodec = to.record<pb.DhcpOptions, model.DhcpOptions>({
  leaseSeconds: to.number,
  dnsServers: to.texts,
  searchDomains: to.texts,
  ntpServers: to.texts,
  routes: to.list(routeCodec),
})

export const subnetCodec = to.record<pb.Subnet, model.Subnet>({
  cidr: to.text,
  gateway: to.text,
  excludedRanges: to.texts,
  dhcp: to.optional(dhcpOptionsCodec),
})

export const bgpPeerCodec = to.record<pb.BgpPeer, model.BgpPeer>({
  address: to.text,
  asn: to.number,
})

export const bgpSettingsCodec = to.record<pb.BgpSettings, model.BgpSettings>({
  asn: to.number,
  peers: to.list(bgpPeerCodec),
  nodeSelector: to.text,
  bfd: to.bool,
  multihop: to.bool,
})

export const networkSpecCodec = to.record<pb.NetworkSpec, model.NetworkSpec>({
  kind: networkKindCodec,
  vni: to.number,
  vlanId: to.number,
  physicalNetwork: to.text,
  bridgeMappings: to.list(bridgeMappingCodec),
  subnets: to.list(subnetCodec),
  mtuBytes: to.number,
  allowSpoofing: to.bool,
  isolatePorts: to.bool,
  sharedWithChildren: to.bool,
  domain: to.optional(to.text),
  metadata: to.optional(to.bool),
  shareNames: to.optional(to.bool),
  routedRanges: to.unlessEmpty(to.texts),
  bgp: to.optional(bgpSettingsCodec),
  ipv6From: to.optional(to.text),
  slaac: to.optional(to.bool),
  routersOnly: to.optional(to.bool),
})

export const networkNodeCodec = to.record<pb.NetworkNode, model.NetworkNode>({
  node: to.text,
  bridge: to.text,
  ready: to.bool,
  message: to.text,
})

export const subnetUsageCodec = to.record<pb.SubnetUsage, model.SubnetUsage>({
  cidr: to.text,
  totalAddresses: to.int64,
  usedAddresses: to.int64,
})

export const bgpSpeakerCodec = to.record<pb.BgpSpeaker, model.BgpSpeaker>({
  node: to.text,
  announcing: to.bool,
  message: to.text,
  addresses: to.unlessEmpty(to.texts),
})

export const networkStatusCodec = to.record<pb.NetworkStatus, model.NetworkStatus>({
  phase: networkPhaseCodec,
  conditions: to.list(conditionCodec),
  vni: to.number,
  vlanId: to.number,
  mtuBytes: to.number,
  nodes: to.list(networkNodeCodec),
  reachableNodeCount: to.number,
  portCount: to.number,
  subnets: to.list(subnetUsageCodec),
  routedRanges: to.unlessEmpty(to.list(subnetUsageCodec)),
  bgpSpeakers: to.unlessEmpty(to.list(bgpSpeakerCodec)),
  hasBgpPassword: to.optional(to.bool),
})

export const networkCodec = to.record<pb.Network, model.Network>({
  meta: to.required(objectMetaCodec),
  spec: to.required(networkSpecCodec),
  status: to.required(networkStatusCodec),
})

export const networkPortCodec = to.record<pb.NetworkPort, model.NetworkPort>({
  virtualMachine: to.text,
  interface: to.text,
  node: to.text,
  macAddress: to.text,
  ipAddresses: to.texts,
  id: to.optional(to.text),
  reading: to.optional(portReadingCodec),
})

export const traceStepCodec = to.record<pb.TraceStep, model.TraceStep>({
  subject: to.text,
  passes: to.bool,
  message: to.text,
})
