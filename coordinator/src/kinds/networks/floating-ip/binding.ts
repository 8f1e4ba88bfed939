/**
 * Ties a floating IP to the network in which it first reaches its VM. Otherwise the loss of that
 * interface would expose the VM's next one, which may be in a management network.
 */
import type { FloatingIp } from '@keelson/shared/model'
import { MAXIMUM_WRITES, type StateView, type Write } from '../../../state/index.ts'
import type { Decision } from '../../common/command.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { routeToExternal } from '../network/nat.ts'
import { reservedIpsBehind, reservedIpsOf } from '../network/reserved-ips.ts'

/** The floating IP with the network that its spec names, or else the one of its first route. */
export function bound(state: StateView, ip: FloatingIp): FloatingIp {
  const { spec, status } = ip
  if (spec.virtualMachine === '') return ip

  const internalNetwork =
    spec.internalNetwork ?? status.internalNetwork ?? routeToExternal(state, ip)?.network

  return internalNetwork === status.internalNetwork || internalNetwork === undefined
    ? ip
    : { ...ip, status: { ...status, internalNetwork } }
}

/**
 * Binds those that got their route after their assignment, before a decision can change it. A
 * request that could redirect more than fit into its transaction is refused.
 */
export function withFloatingIpsBound(
  state: StateView,
  decision: Decision,
  isRequest: boolean,
): Decision {
  const { outcome, writes } = decision
  const unbound = new Set(
    writes
      .flatMap((write) => dependentsOf(state, write))
      .filter(({ status }) => status.internalNetwork === undefined),
  )
  if (unbound.size === 0) return decision

  const isWritten = ({ meta }: FloatingIp): boolean =>
    writes.some(({ id, kind }) => kind === 'floatingIp' && id === meta.name)

  const mayBeRedirected = ({ spec }: FloatingIp): boolean =>
    (state.virtualMachines.get(spec.virtualMachine)?.status.interfaces.length ?? 0) > 1

  const due = [...unbound]
    .map((ip) => bound(state, ip))
    .filter((ip) => ip.status.internalNetwork !== undefined && !isWritten(ip))
    .sort((a, b) => Number(mayBeRedirected(b)) - Number(mayBeRedirected(a)))

  const room = Math.max(0, MAXIMUM_WRITES - writes.length)
  const exposed = due.slice(room).filter(mayBeRedirected)
  if (isRequest && exposed.length > 0) refuseRedirection(exposed)

  const added = due
    .slice(0, room)
    .map((value): Write => ({ kind: 'floatingIp', id: value.meta.name, value }))

  return { outcome, writes: [...writes, ...added] }
}

function refuseRedirection(exposed: readonly FloatingIp[]): never {
  const { meta, status } = exposed[0]!
  refusePrecondition(
    `this could lead ${exposed.length} floating IPs to other interfaces of their VMs`,
    `name their networks first, as in: keelson floating-ip update ${meta.name} --internal-network ${status.internalNetwork}`,
  )
}

function dependentsOf(state: StateView, { id, kind }: Write): readonly FloatingIp[] {
  if (kind === 'virtualMachine') return reservedIpsOf(state, id)
  if (kind === 'network') return reservedIpsBehind(state, [id])
  if (kind === 'router') return reservedIpsBehind(state, state.table(kind).get(id)?.spec.networks)
  return []
}
