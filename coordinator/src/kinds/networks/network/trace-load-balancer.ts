/** The load balancer step of a packet trace. */
import type { TraceStep, TrafficProtocol } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { backendVms } from './load-balancers.ts'

/** The packets to trace. */
export interface TracedPackets {
  /** The source VM. */
  readonly from: string
  /** The destination VM or IP address. */
  readonly to: string
  readonly protocol: TrafficProtocol
  /** The port they are sent to; 0 for one that no rule names. */
  readonly port: number
}

/** A load balancer on the way, and the packets as it sends them on; absent if it does not. */
export interface LoadBalancerHop {
  readonly step: TraceStep
  readonly next?: TracedPackets
}

/** Undefined if they are not for a load balancer of one of these routers. */
export function traceLoadBalancer(
  state: StateView,
  routers: readonly string[],
  packets: TracedPackets,
): LoadBalancerHop | undefined {
  const { port, protocol, to } = packets
  const balancer = [...state.table('loadBalancer').values()].find(
    ({ spec, status }) => status.address === to && routers.includes(spec.router),
  )
  if (!balancer) return undefined

  const subject = `load-balancer/${balancer.meta.name}`
  const stopped = (message: string) => ({ step: { subject, passes: false, message } })
  const { ports } = balancer.spec
  const own = ports.find((one) => one.port === port && one.protocol === protocol)
  if (!own) {
    const known = ports.map((one) => `${one.protocol.toLowerCase()}:${one.port}`)
    return stopped(`it balances only ${known.join(', ')}`)
  }

  const vms = backendVms(state, balancer)
  const [first, ...others] = vms.filter(({ message }) => message === '')
  if (!first) return stopped(`none of its ${vms.length} backend VMs is running`)

  const more = others.length > 0 ? ` or ${others.length} more` : ''
  return {
    step: { subject, passes: true, message: `forwards to ${first.name}${more}` },
    next: { ...packets, to: first.address, port: own.targetPort },
  }
}
