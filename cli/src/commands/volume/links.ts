/**
 * Lists the DRBD connections between a volume's replicas, one per pair. The two ends can disagree:
 * after a partition, one may still be connecting while the other has given up.
 */
import type { PeerState, Replica, Resync, Volume } from '@keelson/shared/api'
import { duration, size, type Tone } from '../../output/index.ts'
import { hasCurrentStatus, replicasOf } from './replicas.ts'

/** A connection between two nodes; any data flows from the first to the second. */
export interface ReplicaLink {
  readonly from: string
  readonly to: string
  /** Between the two names, four characters wide. */
  readonly line: string
  readonly text: string
  readonly tone: Tone
  /** One end has given the other up, mostly because both were written while they were apart. */
  readonly apart: boolean
}

/** What one end sees of the other. */
interface End {
  readonly node: string
  readonly sees: PeerState
}

/** Links in replica order; `resyncs` provides the resync rates. */
export function listReplicaLinks(
  volume: Volume,
  resyncs: readonly Resync[] = [],
): readonly ReplicaLink[] {
  const replicas = replicasOf(volume)
  const sizeBytes = Number(volume.spec?.sizeBytes ?? 0n)
  return replicas.flatMap((one, index) =>
    replicas.slice(index + 1).flatMap((other) => {
      const ends = [endOf(one, other.node), endOf(other, one.node)].filter(
        (end) => end !== undefined,
      )

      return ends.length === 0 ? [] : [linkOf([one.node, other.node], ends, { sizeBytes, resyncs })]
    }),
  )
}

/** Whether data is copied from one replica to another, or waits for that. */
export function isCopying(volume: Volume): boolean {
  const replicas = replicasOf(volume).filter(hasCurrentStatus)
  return replicas.some(({ node, replication }) =>
    replication?.peers.some((sees) => sourceOf({ node, sees }) !== undefined),
  )
}

function endOf(replica: Replica, peer: string): End | undefined {
  const sees = replica.replication?.peers.find(({ node }) => node === peer)
  return sees && hasCurrentStatus(replica) ? { node: replica.node, sees } : undefined
}

interface Copying {
  readonly sizeBytes: number
  readonly resyncs: readonly Resync[]
}

function linkOf(
  [one, other]: readonly [string, string],
  ends: readonly End[],
  copying: Copying,
): ReplicaLink {
  const link = { from: one, to: other, apart: false } as const
  const connections = [...new Set(ends.map(({ sees }) => sees.connection))]
  if (connections.some((connection) => connection !== 'Connected')) {
    const apart = connections.includes('StandAlone')
    const each = ends.map(({ node, sees }) => `${sees.connection} on ${node}`).join(', ')
    const text = connections.length === 1 ? (connections[0] ?? '') : each
    const lacks = differing(ends)
    return {
      ...link,
      apart,
      line: apart ? '─╳╳─' : '─  ─',
      tone: apart ? 'bad' : 'warning',
      text: lacks === 0 ? text : `${text}, ${size(lacks)} differ`,
    }
  }

  const source = ends.map(sourceOf).find((node) => node !== undefined)
  if (source !== undefined) {
    const to = source === one ? other : one
    return { ...link, from: source, to, ...describeCopy(ends, { from: source, to, ...copying }) }
  }

  const lacks = differing(ends)
  const state = ends.find(({ sees }) => sees.replication !== 'Established')?.sees.replication
  const words = ['Connected', state, lacks > 0 && `${size(lacks)} differ`].filter(Boolean)
  return { ...link, line: '════', text: words.join(', '), tone: lacks > 0 ? 'warning' : 'plain' }
}

/** The sync source node according to this end; undefined if there is no resync. */
function sourceOf({ node, sees }: End): string | undefined {
  if (/^(PausedSyncS|SyncSource|Ahead|WFBitMapS)$/.test(sees.replication)) return node
  if (/^(PausedSyncT|SyncTarget|Behind|WFBitMapT)$/.test(sees.replication)) return sees.node
  return undefined
}

function describeCopy(
  ends: readonly End[],
  copy: Copying & { readonly from: string; readonly to: string },
): Pick<ReplicaLink, 'line' | 'text' | 'tone'> {
  const resync = copy.resyncs.find(
    ({ fromNode, toNode }) => fromNode === copy.from && toNode === copy.to,
  )

  const left = differing(ends)
  const paused = ends.some(({ sees }) => sees.replication.startsWith('PausedSync'))
  const done = copy.sizeBytes === 0 ? 0 : Math.max(0, 1 - left / copy.sizeBytes)
  const rate = resync && !paused ? Number(resync.rateBytes) : 0
  const words = [
    // Rounded down: nothing is done before it is.
    `${paused ? 'waits at' : 'copied'} ${Math.floor(done * 100)}%`,
    `${size(left)} left`,
    rate > 0 && `${size(rate)}/s`,
    rate > 0 && `done in ${duration((left / rate) * 1_000)}`,
  ]

  return {
    line: paused ? '═ ═▷' : '═══▶',
    text: words.filter(Boolean).join(', '),
    tone: 'warning',
  }
}

/** Bytes that differ: the larger of what both ends know. */
function differing(ends: readonly End[]): number {
  return Math.max(...ends.map(({ sees }) => Number(sees.outOfSyncBytes)))
}
