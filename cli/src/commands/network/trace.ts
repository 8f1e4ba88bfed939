/**
 * `keelson network explain`: check whether a VM can reach a destination, and which rule allows or
 * blocks it.
 */
import {
  NetworkServiceService,
  TracePacketsResponse,
  type TraceStep,
  TrafficProtocol,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { type Column, renderTable } from '../../output/index.ts'
import { argument, defineVerb, text } from '../../verb/index.ts'

const { TRAFFIC_PROTOCOL_ANY, TRAFFIC_PROTOCOL_ICMP, TRAFFIC_PROTOCOL_TCP, TRAFFIC_PROTOCOL_UDP } =
  TrafficProtocol

const PROTOCOLS = new Map([
  ['icmp', TRAFFIC_PROTOCOL_ICMP],
  ['tcp', TRAFFIC_PROTOCOL_TCP],
  ['udp', TRAFFIC_PROTOCOL_UDP],
])

const STEPS: readonly Column<TraceStep>[] = [
  {
    title: 'PASSES',
    cell: ({ passes }) => (passes ? 'yes' : 'no'),
    tone: (word) => (word === 'no' ? 'bad' : 'good'),
  },
  { title: 'WHAT', cell: ({ subject }) => subject },
  { title: 'WHY', cell: ({ message }) => message },
]

/** `network explain`. */
export const trace = defineVerb({
  name: 'explain',
  summary: 'check whether a VM can reach a destination, and which rule allows or blocks it',
  description:
    'Evaluates the configuration and reported status of nodes, networks, routers and security ' +
    'groups. No packet is sent. Exits with 6 if the destination is unreachable.',
  args: {
    from: argument('source VM', 'vm'),
    to: argument('destination VM or IP address', 'vm'),
  },
  flags: {
    port: text('protocol[:port]', 'protocol and port, such as tcp:443 or icmp (default: any)'),
  },
  examples: ['network explain web db --port tcp:5432', 'network explain web 192.0.2.1 --port icmp'],
  async run({ args: { from, to }, flags, session }) {
    const client = await session.client()
    const { tracePackets } = NetworkServiceService
    const response = await client.call(tracePackets, { from, to, ...packetOf(flags.port) })
    const { arrives, steps } = response
    await session.print({
      json: TracePacketsResponse.toJSON(response) as object,
      names: steps.map(({ subject }) => subject),
      human: (style) => renderTable(STEPS, steps, style),
    })

    if (!arrives) {
      throw new KeelsonError('FAILED_PRECONDITION', `packets from ${from} do not reach ${to}`)
    }
  },
})

function packetOf(value: string | undefined) {
  if (value === undefined) return { protocol: TRAFFIC_PROTOCOL_ANY, port: 0 }

  const [, word = '', port = '0'] = /^([a-z]+)(?::(\d{1,5}))?$/.exec(value) ?? []
  const protocol = PROTOCOLS.get(word)
  if (protocol === undefined) {
    throw usageError(`--port: "${value}" must have the form tcp:443, udp:53 or icmp`)
  }

  return { protocol, port: Number(port) }
}
