/** Defines the table columns and detail view of routers. */
import {
  type FloatingAddress,
  networkPhaseToJSON,
  type Route,
  type Router,
  type StaticRoute,
} from '@keelson/shared/api'
import { localName } from '@keelson/shared/model'
import { type Column, enumLabel, toneOf } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

const phaseOf = ({ status }: Router) =>
  enumLabel(networkPhaseToJSON(status?.phase ?? 0), 'NETWORK_PHASE_')

/** How routers are shown. */
export const routerKind: Kind<Router> = {
  singular: 'router',
  plural: 'routers',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'PHASE', cell: phaseOf, tone: toneOf },
    { title: 'NETWORKS', cell: ({ spec }) => spec?.networks.join(',') ?? '' },
    { title: 'EXTERNAL NETWORK', cell: ({ spec }) => spec?.exit?.network ?? '' },
    { title: 'ADDRESS', cell: ({ status }) => status?.exitAddress ?? '' },
    { title: 'GATEWAY NODE', cell: ({ status }) => status?.exitNode ?? '' },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    { title: 'MESSAGE', cell: ({ status }) => status?.message ?? '', wide: true },
    ...metaColumns<Router>(nowMs),
  ],
  describe(router, to, nowMs) {
    const { meta, spec, status } = router
    const phase = phaseOf(router)
    to.fields([
      ...identityFields(meta),
      ['Phase', phase, toneOf(phase)],
      ['Message', status?.message ?? '', 'warning'],
      ['Networks', spec?.networks.join(', ') || 'none'],
      ['External network', spec?.exit?.network ?? 'nothing'],
      ['Gateway node', status?.exitNode ?? ''],
      ['External address', status?.exitAddress ?? ''],
      ['External IPv6 address', status?.exitIpv6Address ?? ''],
      ['Peers', (spec?.peers ?? []).map((name) => peerText(name, router)).join(', ')],
      ['Sources', spec?.exit?.keepSources ? 'VMs keep their source addresses (no SNAT)' : ''],
      ...lifeFields(meta, nowMs),
    ])

    const floating = status?.floatingAddresses ?? []
    if (floating.length > 0) to.section('Floating IPs:', (inner) => inner.table(FLOATING, floating))

    const routes = spec?.routes ?? []
    if (routes.length > 0) to.section('Static routes:', (inner) => inner.table(STATIC, routes))

    const upstream = status?.upstreamRoutes ?? []
    const title = status?.usesBgp
      ? 'Routes for BGP to announce:'
      : 'Routes to add on the upstream router:'
    if (upstream.length > 0) to.section(title, (inner) => inner.table(UPSTREAM, upstream))
  },
}

/** "office", or what it waits for. */
function peerText(name: string, { meta, status }: Router): string {
  if (
    status?.connectedPeers.some(
      (peer) => [peer, localName(peer)].includes(name) || peer === localName(name),
    )
  ) {
    return name
  }

  return `${name} (pending until it peers with ${meta?.name ?? 'this'})`
}

const FLOATING: readonly Column<FloatingAddress>[] = [
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'VM', cell: ({ virtualMachine }) => virtualMachine },
]

const STATIC: readonly Column<StaticRoute>[] = [
  { title: 'DESTINATION', cell: ({ destination }) => destination },
  { title: 'VM', cell: ({ virtualMachine }) => virtualMachine },
]

const UPSTREAM: readonly Column<Route>[] = [
  { title: 'DESTINATION', cell: ({ destination }) => destination },
  { title: 'NEXT HOP', cell: ({ nextHop }) => nextHop },
]
