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

/** How far they get, and what they meet. */
export interface Trace {
  readonly arrives: boolean
  readonly steps: readonly TraceStep[]
}

/**
 * Follows the packets to each backend, and reports the way to one that they reach, if any.
 * Undefined if they are not for a load balancer of one of these routers.
 */
export function traceLoadBalancer(
  state: StateView,
  routers: readonly string[],
  packets: TracedPackets,
  follow: (forwarded: TracedPackets) => Trace,
): Trace | undefined {
  const { port, protocol, to } = packets
  const balancer = [...state.table('loadBalancer').values()].find(
    ({ spec, status }) => status.address === to && routers.includes(spec.router),
  )
  if (!balancer) return undefined

  const subject = `load-balancer/${balancer.meta.name}`
  const stopped = (message: string): Trace => ({
    arrives: false,
    steps: [{ subject, passes: false, message }],
  })

  const { ports } = balancer.spec
  const own = ports.find((one) => one.port === port && one.protocol === protocol)
  if (!own) {
    const known = ports.map((one) => `${one.protocol.toLowerCase()}:${one.port}`)
    return stopped(`it balances only ${known.join(', ')}`)
  }

  const vms = backendVms(state, balancer)
  const ways = vms
    .filter(({ message }) => message === '')
    .map(({ address, name }) => ({
      name,
      ...follow({ ...packets, to: address, port: own.targetPort }),
    }))

  const shown = ways.find(({ arrives }) => arrives) ?? ways[0]
  if (!shown) return stopped(`none of its ${vms.length} backend VMs is running`)

  const more = ways.length > 1 ? ` or ${ways.length - 1} more` : ''
  const blocked = shown.arrives ? ways.filter(({ arrives }) => !arrives) : []
  const except = blocked[0]
    ? `, but does not reach ${blocked.length}, such as ${blocked[0].name}`
    : ''

  const step = { subject, passes: true, message: `forwards to ${shown.name}${more}${except}` }
  return { arrives: shown.arrives, steps: [step, ...shown.steps] }
}
