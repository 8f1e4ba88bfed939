/**
 * Ties a floating IP to the network in which it first reaches its VM. Otherwise the loss of that
 * interface would expose the VM's next one, which may be in a management network.
 */
import type { FloatingIp } from '@keelson/shared/model'
import { MAXIMUM_WRITES, type StateView, type Write } from '../../../state/index.ts'
import type { Decision } from '../../common/command.ts'
import { routeToExternal } from '../network/nat.ts'
import { reservedIpsBehind, reservedIpsOf } from '../network/reserved-ips.ts'

/** The floating IP with its network, if it has none yet and there is a route to its VM. */
export function bound(state: StateView, ip: FloatingIp): FloatingIp {
  if (ip.status.internalNetwork !== undefined) return ip

  const internalNetwork = routeToExternal(state, ip)?.network
  return internalNetwork ? { ...ip, status: { ...ip.status, internalNetwork } } : ip
}

/** Binds those that got their route after their assignment, before a decision can change it. */
export function withFloatingIpsBound(state: StateView, decision: Decision): Decision {
  const { outcome, writes } = decision
  const unbound = new Set(
    writes
      .flatMap((write) => dependentsOf(state, write))
      .filter(({ status }) => status.internalNetwork === undefined),
  )
  if (unbound.size === 0) return decision

  const added = [...unbound].flatMap((ip): Write[] => {
    const id = ip.meta.name
    const value = bound(state, ip)
    const isWritten = writes.some((write) => write.kind === 'floatingIp' && write.id === id)
    return value === ip || isWritten ? [] : [{ kind: 'floatingIp', id, value }]
  })

  return {
    outcome,
    writes: [...writes, ...added.slice(0, Math.max(0, MAXIMUM_WRITES - writes.length))],
  }
}

function dependentsOf(state: StateView, { id, kind }: Write): readonly FloatingIp[] {
  if (kind === 'virtualMachine') return reservedIpsOf(state, id)
  if (kind === 'network') return reservedIpsBehind(state, [id])
  if (kind === 'router') return reservedIpsBehind(state, state.table(kind).get(id)?.spec.networks)
  return []
}
