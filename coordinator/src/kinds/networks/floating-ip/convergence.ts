/** Says why a floating IP is not as requested. */
import type { FloatingIp } from '@keelson/shared/model'
import { type ConvergenceCheck, notReady, SETUP_DELAY_MS } from '../../common/convergence.ts'
import { routeToExternal } from '../network/nat.ts'
import { floatingIpStatus } from './status.ts'

const FLOATING_IP_NOT_READY = notReady('FloatingIpNotReady', 'floating IP')

/** An assigned floating IP needs a route to its VM. */
export const floatingIpCheck: ConvergenceCheck<FloatingIp> = {
  title: 'floating IP',
  divergences(ip, state) {
    const { message, phase } = floatingIpStatus(state, ip)
    if (phase !== 'Unreachable') return []

    const route = routeToExternal(state, ip)
    const causes = route ? [`router/${route.router.meta.name}`] : []
    const problem = FLOATING_IP_NOT_READY
    return [{ problem, message, causes, delayMs: SETUP_DELAY_MS, isLasting: !route }]
  },
}
