/** Presents the floating IPs in routers' specs like reserved ones, for `floating-ip list`. */
import { FloatingIp, FloatingIpPhase, NetworkPhase, type Router } from '@keelson/shared/api'
import { listAll } from '../../noun/index.ts'
import type { Values } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'

const { FLOATING_IP_PHASE_ASSIGNED, FLOATING_IP_PHASE_UNREACHABLE } = FloatingIpPhase

/** The entries of all routers that the filter selects. */
export async function readRouterEntries(
  session: Session,
  filter: Values,
): Promise<readonly FloatingIp[]> {
  const { items } = await listAll<Router>(session, 'Router', filter)
  return items.flatMap(entriesOf)
}

function entriesOf({ meta, spec, status }: Router): readonly FloatingIp[] {
  const { name: router = '', tenant } = meta ?? {}
  const network = spec?.exit?.network ?? ''
  const isDegraded = status?.phase === NetworkPhase.NETWORK_PHASE_DEGRADED
  const phase = isDegraded ? FLOATING_IP_PHASE_UNREACHABLE : FLOATING_IP_PHASE_ASSIGNED
  const message = isDegraded ? status.message : 'not reserved: released with its VM or router'

  return (status?.floatingAddresses ?? []).map(({ address, virtualMachine }) =>
    FloatingIp.fromPartial({
      meta: { name: `(router ${router})`, tenant },
      spec: { network, virtualMachine },
      status: { address, phase, message },
    }),
  )
}
