/** `keelson router`: manage routers between networks, and their NAT gateways. */
import { defineNoun, specVerbs } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { routerKind } from './kind.ts'
import { changedSpec, specFlags } from './spec.ts'

export const router = defineNoun(
  'manage routers, NAT gateways and floating IPs',
  {
    resource: 'Router',
    kind: routerKind,
    example: 'edge',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
    },
    manifest: { spec: 'completed' },
  },
  specVerbs({
    resource: 'Router',
    kind: routerKind,
    flags: specFlags,
    changed: changedSpec,
    empty: { networks: [], exit: undefined, peers: [], routes: [] },
    create: {
      summary: 'create a router between networks, optionally with a NAT gateway',
      description:
        'Routing is distributed: each node routes for its own VMs. With --external-network, ' +
        'one node is the NAT gateway, with automatic failover. Outbound traffic uses the ' +
        "router's address (SNAT) or the VM's floating IP. --peer sets up peering with another " +
        'router, even of another tenant, once both routers name each other.',
      examples: [
        'router create shop --network shop-web --network shop-db --tenant shop',
        'router create edge --network lan --external-network public --floating-ip web=192.0.2.109',
        'router create shop --network shop-web --peer it/office --tenant shop',
      ],
    },
    update: {
      summary: "change a router's networks, external network, floating IPs, routes or peers",
      description:
        'Omitted settings are unchanged; a list is replaced as a whole, so --floating-ip must ' +
        'name every floating IP to keep. Fails if the router was modified concurrently.',
      examples: [
        'router update edge --network lan --network db',
        'router update edge --floating-ip web=192.0.2.109 --floating-ip mail',
        'router update edge --route 10.30.0.0/16=web',
        'router update edge --peer none --dry-run',
      ],
    },
  }),
)
