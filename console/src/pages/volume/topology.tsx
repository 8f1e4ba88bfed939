/** A diagram of a volume's replicas and their DRBD connections. */
import {
  isDiskful,
  RACK_LABEL,
  type Replica,
  type Resync,
  type Volume,
} from '@keelson/shared/model'
import { listNodes } from '@keelson/shared/web'
import { useQuery } from '../../data/index.ts'
import { percent, truncateLabel } from '../../format.ts'
import { resyncProgress, useResync } from './state.tsx'

const BOX_PX = { width: 116, height: 42 }
const [LEFT, MIDDLE, RIGHT] = [76, 190, 304]
const LINE_PX = 98

interface Place {
  readonly replica: Replica
  readonly x: number
  readonly y: number
  readonly isAway: boolean
  readonly isUsed: boolean
}

/** Data first, two in a line; a last one alone is in the middle. */
function placesOf({ status }: Volume): readonly Place[] {
  const users = (status.attachments ?? []).map(({ node }) => node)
  const ordered = status.replicas.toSorted((a, b) => Number(isDiskful(b)) - Number(isDiskful(a)))
  return ordered.map((replica, index) => {
    const isAlone = index === ordered.length - 1 && index % 2 === 0
    return {
      replica,
      x: isAlone ? MIDDLE : index % 2 === 0 ? LEFT : RIGHT,
      y: 36 + Math.floor(index / 2) * LINE_PX,
      isAway: replica.phase === 'Unknown',
      isUsed: replica.replication?.role === 'Primary' || users.includes(replica.node),
    }
  })
}

export function ReplicaTopology({ of: volume }: { readonly of: Volume }) {
  const places = placesOf(volume)
  const resync = useResync(volume)
  const names = places.map(({ replica }) => replica.node)
  const nodes = useQuery(listNodes, { where: [`meta.name=${names.join('|')}`] }, { on: ['node'] })
  const rackOf = (name: string) =>
    nodes.value?.nodes.find(({ meta }) => meta.name === name)?.meta.labels[RACK_LABEL] ?? ''

  const pairs = places.flatMap((one, index) =>
    places.slice(index + 1).map((other) => [one, other] as const),
  )

  const heightPx = 72 + (Math.ceil(places.length / 2) - 1) * LINE_PX
  const said = places.map(
    ({ replica }) => `${replica.node}: ${describeReplicaRole(replica).toLowerCase()}`,
  )

  return (
    <svg
      class="topology"
      viewBox={`0 0 380 ${heightPx}`}
      role="img"
      aria-label={`Copies: ${said.join(', ')}`}
    >
      {pairs.map((pair) => (
        <Wire
          key={pair.map(({ replica }) => replica.node).join()}
          between={pair}
          volume={volume}
          resync={resync}
        />
      ))}
      {places.map((place) => (
        <Box key={place.replica.node} of={place} rack={rackOf(place.replica.node)} />
      ))}
    </svg>
  )
}

function Wire({
  between: [one, other],
  resync,
  volume,
}: {
  readonly between: readonly [Place, Place]
  readonly resync: Resync | undefined
  readonly volume: Volume
}) {
  const ends = [resync?.fromNode, resync?.toNode]
  const isCopied = [one, other].every(({ replica }) => ends.includes(replica.node))
  const [from, to] =
    isCopied && other.replica.node === resync?.fromNode ? [other, one] : [one, other]

  const isThin = !isDiskful(one.replica) || !isDiskful(other.replica)
  const kind = isCopied ? 'copying' : one.isAway || other.isAway ? 'broken' : isThin ? 'thin' : ''
  return (
    <>
      <path class={`wire ${kind}`} d={`M${from.x} ${from.y}L${to.x} ${to.y}`} />
      {isCopied && resync && (
        <text class="label" x={(from.x + to.x) / 2} y={(from.y + to.y) / 2 - 7}>
          {percent(resyncProgress(volume, resync))}
        </text>
      )}
    </>
  )
}

/** Characters that fit into a box. */
const MOST_CHARACTERS = 16

function Box({
  of: { isAway, isUsed, replica, x, y },
  rack,
}: {
  readonly of: Place
  readonly rack: string
}) {
  const { height, width } = BOX_PX
  const isData = isDiskful(replica)
  const below = isAway
    ? 'offline'
    : isUsed
      ? 'in use here'
      : isData
        ? rack
        : describeReplicaRole(replica).toLowerCase()

  return (
    <g class={`${isAway ? 'away' : ''} ${isUsed ? 'primary' : ''}`}>
      <title>{replica.node}</title>
      <rect
        width={width}
        height={height}
        x={x - width / 2}
        y={y - height / 2}
        rx={isData ? 3 : height / 2}
      />
      <text x={x} y={below ? y - 3 : y + 4}>
        {truncateLabel(replica.node, MOST_CHARACTERS)}
      </text>
      <text x={x} y={y + 12} class="dim">
        {truncateLabel(below, MOST_CHARACTERS)}
      </text>
    </g>
  )
}

/** What a replica is for. */
export function describeReplicaRole({ role }: Replica): string {
  return role === 'Diskful' ? 'Data' : 'Diskless'
}
