/** The page that lists routers and their NAT gateways. */
import type { Router } from '@keelson/shared/model'
import { getRouter, listRouters } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { floatingIpsOf } from '../../actions/index.ts'
import { Facts, Section } from '../../components/index.ts'
import { FloatingIpTable, networkStatusLabel } from '../network/index.ts'
import { resourcePage, TENANT_PROPERTY } from '../resource-list/index.ts'
import { CREATE_ROUTER, ROUTER_ACTIONS } from './router-actions.ts'

export const Routers = resourcePage({
  page: 'routers',
  title: 'Routers',
  noun: 'router',
  command: 'router',
  about: 'A router connects networks to each other, and through NAT to an external network.',
  source: {
    method: listRouters,
    on: ['router', 'hostItem', 'node'],
    rowsOf: ({ routers }) => routers,
  },
  get: getRouter,
  rowOf: ({ router }) => router,
  stateOf: (router: Router) => networkStatusLabel(router),
  properties: [
    ['Networks', ({ spec }) => spec.networks.join(', ')],
    ['External network', ({ spec }) => spec.exit?.network ?? '–'],
    ['External address', ({ status }) => status.exitAddress || '–'],
    ['Gateway node', ({ status }) => status.exitNode || '–'],
    TENANT_PROPERTY,
  ],
  filters: { tenant: 'meta.tenant', network: 'spec.networks', ip: 'status.exitAddress' },
  create: CREATE_ROUTER,
  actions: ROUTER_ACTIONS,
  sections: Connections,
})

function Connections({ of: router }: { readonly of: Router }): JSX.Element {
  const {
    spec: { peers = [], routes = [] },
    status,
  } = router

  const upstream = status.upstreamRoutes ?? []
  return (
    <>
      {status.message && <p class="note warn">{status.message}</p>}
      {status.floatingAddresses.length > 0 && (
        <Section title="Floating IPs without a reservation">
          <FloatingIpTable of={floatingIpsOf(router)} omit="Router" />
        </Section>
      )}
      {routes.length > 0 && (
        <Section title="Static routes">
          <Facts
            of={routes.map((route) => [route.destination, `through VM ${route.virtualMachine}`])}
          />
        </Section>
      )}
      {upstream.length > 0 && (
        <Section
          title={
            status.usesBgp ? 'Routes for BGP to announce' : 'Routes to add on the upstream router'
          }
        >
          <Facts of={upstream.map(({ destination, nextHop }) => [destination, `via ${nextHop}`])} />
        </Section>
      )}
      {peers.length > 0 && (
        <Section title="Peers">
          <Facts
            of={peers.map((peer) => [
              peer,
              status.connectedPeers?.includes(peer) ? 'connected' : 'waiting for the peer',
            ])}
          />
        </Section>
      )}
    </>
  )
}
