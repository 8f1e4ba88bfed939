/** The traffic rates and packet drops of network ports, as their nodes report them. */
import type { NetworkPort, PortReading } from '@keelson/shared/model'
import { getNodeHardware } from '@keelson/shared/web'
import { useQuery } from '../../data/index.ts'
import { bytes, count } from '../../format.ts'

/** Nodes sample the counters once a minute. */
const PERIOD_MS = 60_000
/** Every response includes metrics, so the smallest inventory section is enough. */
const SECTIONS = ['numa']

/** A port's counters; undefined if not reported, or if the user may not read nodes. */
function useCounters({ id, node }: NetworkPort): PortReading | undefined {
  // All ports on a node use the same query, which is sent once.
  const question = node === '' ? undefined : { node, sections: SECTIONS }
  const { value } = useQuery(getNodeHardware, question, { everyMs: PERIOD_MS, isLater: true })
  return value?.readings?.ports?.ports.find((port) => port.id === id)
}

/** A VM's receive or transmit rate per second, with the total in the tooltip. */
export function TrafficRate({
  of,
  way,
}: {
  readonly of: NetworkPort
  readonly way: 'received' | 'sent'
}) {
  const port = useCounters(of)
  if (!port) return <span class="faint">–</span>

  const [total, packets, perSecond] =
    way === 'received'
      ? [port.receivedBytes, port.receivedPackets, port.rates?.receivedBytesPerSecond]
      : [port.sentBytes, port.sentPackets, port.rates?.sentBytesPerSecond]

  return (
    <span title={`${bytes(total)} in ${count(packets)} packets since the port was attached`}>
      {perSecond === undefined ? bytes(total) : `${bytes(Math.round(perSecond))}/s`}
    </span>
  )
}

/** Packets that never arrived, with why in the title. */
export function DroppedPackets({ of }: { readonly of: NetworkPort }) {
  const port = useCounters(of)
  if (!port) return <span class="faint">–</span>

  const { receivedDrops, receivedErrors, sentDrops, sentErrors } = port
  const lost = receivedDrops + receivedErrors + sentDrops + sentErrors
  const words = [
    `RX: ${count(receivedDrops)} dropped, ${count(receivedErrors)} errors`,
    `TX: ${count(sentDrops)} dropped, ${count(sentErrors)} errors`,
  ]

  return (
    <span class={lost === 0 ? 'faint' : ''} title={words.join('; ')}>
      {count(lost)}
    </span>
  )
}
