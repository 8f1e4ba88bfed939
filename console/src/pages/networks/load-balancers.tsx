/** The page that lists load balancers and the health of their backends. */
import type { LoadBalancer } from '@keelson/shared/model'
import { getLoadBalancer, listLoadBalancers } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { Section, Table } from '../../components/index.ts'
import { routeHref } from '../../route.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { resourcePage, TENANT_PROPERTY } from '../resource-list/index.ts'
import { CREATE_LOAD_BALANCER, LOAD_BALANCER_ACTIONS } from './load-balancer-actions.ts'

export const LoadBalancers = resourcePage({
  page: 'load-balancers',
  title: 'Load balancers',
  noun: 'load balancer',
  command: 'load-balancer',
  about: 'A load balancer distributes the connections to a virtual IP over several VMs.',
  source: {
    method: listLoadBalancers,
    on: ['loadBalancer', 'hostItem', 'vm'],
    rowsOf: ({ loadBalancers }) => loadBalancers,
  },
  get: getLoadBalancer,
  rowOf: ({ loadBalancer }) => loadBalancer,
  stateOf: healthOf,
  properties: [
    ['Virtual IP', ({ status }) => status.address],
    [
      'Ports',
      ({ spec }) =>
        spec.ports
          .map(
            ({ port, protocol, targetPort }) =>
              `${protocol.toUpperCase()} ${port} → ${targetPort || port}`,
          )
          .join(', '),
    ],
    ['Router', ({ spec }) => spec.router, 'spec.router'],
    ['Selector', ({ spec }) => spec.machineSelector || 'all VMs'],
    TENANT_PROPERTY,
  ],
  filters: { tenant: 'meta.tenant', router: 'spec.router', ip: 'status.address' },
  create: CREATE_LOAD_BALANCER,
  actions: LOAD_BALANCER_ACTIONS,
  sections: Backends,
})

function healthOf({ status: { machines } }: LoadBalancer): StatusLabel {
  if (machines.length === 0) return ['warn', 'No backends']

  const healthy = machines.filter(({ message }) => message === '').length
  const text = `${healthy} of ${machines.length} healthy`
  if (healthy === 0) return ['bad', text]
  return [healthy < machines.length ? 'warn' : 'ok', text]
}

function Backends({ of: { status } }: { readonly of: LoadBalancer }): JSX.Element {
  return (
    <Section title="Backends">
      <Table
        caption="Backends"
        rows={status.machines}
        empty="No VM on the router's networks matches the selector."
        columns={[
          ['VM', ({ name }) => <a href={routeHref('machines', name)}>{name}</a>, 'name'],
          ['Address', ({ address }) => address],
          ['Health', ({ message }) => message || 'healthy'],
        ]}
      />
    </Section>
  )
}
