/** Loads a tenant's network resources as the vertices of a graph. */
import { listLoadBalancers, listVirtualMachines } from '@keelson/shared/web'
import { useQuery } from '../../../data/index.ts'
import {
  isExternal,
  useNetworks,
  useOwnedQuery,
  useRouters,
  type Values,
} from '../../../forms/index.ts'
import { useReservedIps } from '../../network/index.ts'
import type { Vertex } from './layout.ts'

/** A resource in the diagram. */
export interface ResourceBox extends Vertex {
  readonly name: string
  readonly details: string
  /** At which a trace reaches it. */
  readonly addresses?: readonly string[]
}

/** The diagram shows no more VMs than this. */
export const MAX_VMS = 200

/** Undefined until everything has loaded. */
export function useTopologyGraph(
  values: Values,
): { readonly boxes: readonly ResourceBox[]; readonly isTruncated: boolean } | undefined {
  const query = useOwnedQuery(values)
  const networks = useNetworks(values)
  const routers = useRouters(values)
  const reserved = useReservedIps(values)
  const balancers = useQuery(listLoadBalancers, query, { on: ['loadBalancer'] }).value
    ?.loadBalancers

  const vms = useQuery(listVirtualMachines, { ...query, pageSize: MAX_VMS }, { on: ['vm'] }).value
  if (!networks || !routers || !balancers || !vms) return undefined

  const floatingIps = new Map(
    routers
      .flatMap(({ status }) => status.floatingAddresses)
      .map((ip) => [ip.virtualMachine, ip.address]),
  )

  for (const { spec, status } of reserved) floatingIps.set(spec.virtualMachine, status.address)
  const boxes = [
    ...networks.map((network): ResourceBox => {
      const { name } = network.meta
      return {
        id: `network/${name}`,
        name,
        column: isExternal(network) ? 0 : 2,
        details: network.spec.subnets.map(({ cidr }) => cidr).join(', '),
        parents: routers
          .filter(({ spec }) => spec.networks.includes(name))
          .map(({ meta }) => `router/${meta.name}`),
      }
    }),
    ...routers.map(
      ({ meta: { name }, spec, status }): ResourceBox => ({
        id: `router/${name}`,
        name,
        column: 1,
        details: [
          status.exitAddress || 'no NAT gateway',
          ...(status.connectedPeers ?? []).map((peer) => `peer ${peer}`),
        ].join(', '),
        parents: spec.exit ? [`network/${spec.exit.network}`] : [],
      }),
    ),
    ...balancers.map(
      ({ meta: { name }, spec, status }): ResourceBox => ({
        id: `load-balancer/${name}`,
        name,
        column: 2,
        details: `load balancer ${status.address}`,
        addresses: [status.address],
        parents: [`router/${spec.router}`],
      }),
    ),
    ...vms.virtualMachines.map(({ meta: { name }, status: { interfaces } }): ResourceBox => {
      const own = interfaces.flatMap(({ ipAddresses }) => ipAddresses)
      const addresses = [floatingIps.get(name) || [], own].flat()
      return {
        id: `vm/${name}`,
        name,
        column: 3,
        details: addresses.join(', '),
        addresses,
        parents: [...new Set(interfaces.map(({ network }) => `network/${network}`))],
      }
    }),
  ]

  return { boxes, isTruncated: vms.nextPageToken !== '' }
}
