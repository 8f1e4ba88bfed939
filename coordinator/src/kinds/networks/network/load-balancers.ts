/** Selects the backend VMs of load balancers, and builds their desired state. */

import { takesTraffic } from '@keelson/shared/copies'
import { assert } from '@keelson/shared/errors'
import { parseIpAddress } from '@keelson/shared/ip'
import type { LoadBalancerMachine } from '@keelson/shared/model'
import { endpointOf } from '@keelson/shared/model'
import type { BalancedPortSpec, BalancerSpec } from '@keelson/shared/node-items'
import type { NetworkAllocations, StateView } from '../../../state/index.ts'
import { failedBackends } from './health-checks.ts'
import type { LoadBalancerRecord, RouterRecord } from './records.ts'
import { selectsPort } from './security-groups.ts'

const DOWN = 'the VM is not running'

/** A backend VM. One that runs may still fail its health checks. */
export interface Backend extends LoadBalancerMachine {
  readonly isRunning: boolean
}

interface Known {
  /** What it was made of: all of it is the same objects as long as nothing changes. */
  readonly basis: readonly NetworkAllocations[]
  readonly silent: RouterRecord['silent']
  readonly machines: readonly Backend[]
}

const known = new WeakMap<LoadBalancerRecord, Known>()

/** The backends in name order, with the reason why some get no traffic. */
export function backendVms(state: StateView, balancer: LoadBalancerRecord): readonly Backend[] {
  const router = state.table('router').get(balancer.spec.router)
  const basis = (router?.spec.networks ?? []).map((name) => state.plugged.of(name))
  const before = known.get(balancer)
  const isSame = before?.silent === router?.silent && before?.basis.length === basis.length
  if (isSame && basis.every((one, at) => one === before.basis[at])) return before.machines

  const silent = router && !balancer.spec.unchecked ? failedBackends(router) : new Set<string>()
  const machines = findVms(balancer, basis, silent)
  known.set(balancer, { basis, machines, silent: router?.silent })
  return machines
}

function findVms(
  { meta, spec, status }: LoadBalancerRecord,
  networks: readonly NetworkAllocations[],
  silent: ReadonlySet<string>,
): readonly Backend[] {
  const isMember = selectsPort({ meta, spec })
  const family = parseIpAddress(status.address)?.family
  const found = new Map<string, Backend>()
  for (const { ports } of networks) {
    for (const port of ports.values()) {
      const address = port.ipAddresses.find((one) => parseIpAddress(one)?.family === family)
      if (address === undefined || found.has(port.machine) || !isMember(port)) continue
      if (!takesTraffic(port.labels)) continue

      const deaf = spec.ports.filter(({ targetPort }) =>
        silent.has(endpointOf(address, targetPort)),
      )

      const at = deaf.map(({ targetPort }) => targetPort).join(', ')
      const message = port.isUp ? at && `health check fails on ${at}` : DOWN
      found.set(port.machine, { name: port.machine, address, message, isRunning: port.isUp })
    }
  }

  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** The desired state of a router's load balancers. */
export function desiredLoadBalancers(
  state: StateView,
  router: RouterRecord,
  node: string,
): readonly BalancerSpec[] {
  const silent = failedBackends(router, node)
  const table = state.table('loadBalancer')
  const own = table.sortedIds().map((name) => table.get(name)!)
  return own
    .filter(({ spec }) => spec.router === router.meta.name)
    .map((balancer) => {
      const { spec, status } = balancer
      const up = backendVms(state, balancer).filter(({ isRunning }) => isRunning)
      const ports = spec.ports.map(({ port, protocol, targetPort }): BalancedPortSpec => {
        assert(protocol === 'Tcp' || protocol === 'Udp', 'admission allows only TCP and UDP')
        const targets = up.map(({ address }) => endpointOf(address, targetPort))
        const isAsked = (end: string) => spec.unchecked || !silent.has(end)
        return { protocol, port, targets: targets.filter(isAsked) }
      })

      // An external IPv6 address is in the routed prefix of an internal network.
      const isPublic = (spec.network === '' && status.address.includes(':')) || undefined
      const network =
        state.table('network').get(isPublic ? balancer.place : spec.network)?.meta.uid ?? ''

      const isChecked = !spec.unchecked
      return {
        uid: balancer.meta.uid,
        address: status.address,
        network,
        isChecked,
        ports,
        isPublic,
      }
    })
}
