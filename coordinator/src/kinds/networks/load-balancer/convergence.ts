/** Says why a load balancer is not as requested. */
import type { RecordTypes } from '../../../state/index.ts'
import { type ConvergenceCheck, notReady, SETUP_DELAY_MS } from '../../common/convergence.ts'
import { backendVms } from '../network/load-balancers.ts'
import { gatewayFailure } from '../network/uplink.ts'

const BALANCER_NOT_READY = notReady('LoadBalancerNotReady', 'load balancer')

/** A load balancer needs its router, and a backend that answers if any is running. */
export const loadBalancerCheck: ConvergenceCheck<RecordTypes['loadBalancer']> = {
  title: 'load balancer',
  divergences(balancer, state) {
    const { network, router: name } = balancer.spec
    const details = { problem: BALANCER_NOT_READY, delayMs: SETUP_DELAY_MS }

    const router = state.table('router').get(name)
    const failure = router && network === '' ? gatewayFailure(state, router) : undefined
    if (failure) return [{ ...details, message: failure, causes: [`router/${name}`] }]

    const running = backendVms(state, balancer).filter(({ isRunning }) => isRunning)
    if (running.length === 0 || running.some(({ message }) => message === '')) return []

    const causes = running.map((backend) => `vm/${backend.name}`)
    return [{ ...details, message: 'every backend fails its health check', causes }]
  },
}
