// Made of keelson/v1/router.proto by `make gen`.
import type * as model from '../model/router.ts'
import type * as pb from '../keelson/v1/router.ts'
import * as to from '../../codec/record.ts'
import { networkPhaseCodec, routeCodec } from './network.ts'
import { objectMetaCodec } from './common.ts'

export const floatingAddressCodec = to.record<pb.FloatingAddress, model.FloatingAddress>({
  virtualMachine: to.text,
  address: to.text,
})

export const routerExitCodec = to.record<pb.RouterExit, model.RouterExit>({
  network: to.text,
  keepSources: to.bool,
  floatingAddresses: to.list(floatingAddressCodec),
})

export const staticRouteCodec = to.record<pb.StaticRoute, model.StaticRoute>({
  destination: to.text,
  virtualMachine: to.text,
})

export const routerSpecCodec = to.record<pb.RouterSpec, model.RouterSpec>({
  networks: to.texts,
  exit: to.optional(routerExitCodec),
  peers: to.unlessEmpty(to.texts),
  routes: to.unlessEmpty(to.list(staticRouteCodec)),
})

export const routerStatusCodec = to.record<pb.RouterStatus, model.RouterStatus>({
  phase: networkPhaseCodec,
  message: to.text,
  exitNode: to.text,
  exitAddress: to.text,
  floatingAddresses: to.list(floatingAddressCodec),
  connectedPeers: to.unlessEmpty(to.texts),
  exitIpv6Address: to.optional(to.text),
  upstreamRoutes: to.unlessEmpty(to.list(routeCodec)),
  usesBgp: to.optional(to.bool),
})

export const routerCodec = to.record<pb.Router, model.Router>({
  meta: to.required(objectMetaCodec),
  spec: to.required(routerSpecCodec),
  status: to.required(routerStatusCodec),
})
