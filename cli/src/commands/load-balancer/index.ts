/** `keelson load-balancer`: manage load balancers for VMs. */
import { defineNoun, specVerbs } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { loadBalancerKind } from './kind.ts'
import { changedSpec, EMPTY_SPEC, specFlags } from './spec.ts'

export const loadBalancer = defineNoun(
  'manage load balancers',
  {
    resource: 'LoadBalancer',
    kind: loadBalancerKind,
    title: 'load balancers',
    example: 'web',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
    },
    manifest: { spec: 'completed' },
  },
  specVerbs({
    resource: 'LoadBalancer',
    kind: loadBalancerKind,
    flags: specFlags,
    empty: EMPTY_SPEC,
    changed: changedSpec,
    create: {
      summary: 'create a load balancer',
      description:
        "Each node balances traffic from its own VMs, and the router's gateway node balances " +
        'external traffic. A connection stays with one backend. VMs that are stopped or fail a ' +
        "port's health check get no traffic on that port.",
      examples: [
        'load-balancer create web --router shop --select tier=web --port tcp:443=8443',
        'load-balancer create db --router shop --network shop-db --select tier=db --port tcp:5432',
      ],
    },
    update: {
      summary: "change a load balancer's ports, backends or address",
      description:
        'Omitted settings are unchanged; --port replaces all ports. The router and network are ' +
        'immutable. Fails if the load balancer was modified concurrently.',
      examples: [
        'load-balancer update web --port tcp:80=8080 --port tcp:443=8443',
        'load-balancer update web --select tier=web,stage=live --dry-run',
      ],
    },
  }),
)
