/** Defines the table columns and detail view of load balancers. */
import {
  type LoadBalancer,
  type LoadBalancerMachine,
  type LoadBalancerPort,
  trafficProtocolToJSON,
} from '@keelson/shared/api'
import type { Column } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

/** A port as the flag --port says it. */
function portText({ port, protocol, targetPort }: LoadBalancerPort): string {
  const name = trafficProtocolToJSON(protocol).replace('TRAFFIC_PROTOCOL_', '').toLowerCase()
  return `${name}:${port}${targetPort === port ? '' : `=${targetPort}`}`
}

const portsText = ({ spec }: LoadBalancer) => (spec?.ports ?? []).map(portText).join(' ')

/** "2/3": those that get something, of all. */
function vmsText({ status }: LoadBalancer): string {
  const vms = status?.machines ?? []
  return `${vms.filter(({ message }) => message === '').length}/${vms.length}`
}

/** How load balancers are shown. */
export const loadBalancerKind: Kind<LoadBalancer> = {
  singular: 'load-balancer',
  plural: 'load-balancers',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'ADDRESS', cell: ({ status }) => status?.address ?? '' },
    { title: 'PORTS', cell: portsText },
    { title: 'VMS', cell: vmsText, right: true },
    { title: 'ROUTER', cell: ({ spec }) => spec?.router ?? '' },
    { title: 'NETWORK', cell: ({ spec }) => spec?.network || 'outside' },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    ...metaColumns<LoadBalancer>(nowMs),
  ],
  describe(balancer, to, nowMs) {
    const { meta, spec, status } = balancer
    to.fields([
      ...identityFields(meta),
      ['Address', status?.address ?? ''],
      ['Network', spec?.network || "the router's external network"],
      ['Router', spec?.router ?? ''],
      ['Ports', portsText(balancer)],
      ['Backends', spec?.machineSelector || 'all VMs of its tenant'],
      ['Checks', spec?.unchecked ? 'health checks are disabled' : ''],
      ...lifeFields(meta, nowMs),
    ])
    to.section('VMs:', (inner) => inner.table(VMS, status?.machines ?? []))
  },
}

const VMS: readonly Column<LoadBalancerMachine>[] = [
  { title: 'VM', cell: ({ name }) => name },
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'MESSAGE', cell: ({ message }) => message },
]
