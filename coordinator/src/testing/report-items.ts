/**
 * Parses a golden test script's `observed` line, such as `volume/data=Ready,size=1GiB`, into the
 * entries of an agent report.
 */
import type {
  DesiredReplica,
  ItemPhase,
  ObservedState,
  SnapshotMethod,
} from '@keelson/shared/model'
import { contentUidOf, parseSize } from '@keelson/shared/model'
import { deriveDesiredState } from '../nodes/dispatch/index.ts'
import type { StateView } from '../state/index.ts'
import { withRefusingPeers } from './agent-model.ts'
import { appliedEpoch, replicationState } from './replicated.ts'
import { observedPool, observedReplica, observedSnapshot, replicationItem } from './report.ts'

interface Item {
  readonly kind: string
  readonly name: string
  readonly phase: ItemPhase
  readonly size: (key: string) => number | undefined
  readonly text: (key: string) => string
}

/** A report's items; names the state does not know get a uid that it does not know either. */
export function parseItems(
  state: StateView,
  node: string,
  texts: readonly string[],
): Pick<ObservedState, 'holds' | 'pools' | 'replicas' | 'snapshots'> {
  const items = texts.map(parseItem)
  const of = (kind: string) => items.filter((item) => item.kind === kind)
  return {
    // A moment is known by the first of its snapshots.
    holds: of('hold').map(({ name, phase, text }) => ({
      uid: state.snapshots.get(name)?.status.moment?.uid ?? `no-moment-${name}`,
      phase,
      message: text('message'),
      heldMs: Number(text('held')),
    })),
    pools: of('pool').map(({ name, phase, size, text }) =>
      observedPool(state.pools.get(`${node}/${name}`)?.meta.uid ?? `no-pool-${name}`, {
        phase,
        message: text('message'),
        totalBytes: size('total') ?? 0,
        freeBytes: size('free') ?? 0,
        ...(text('locked') === 'yes' && { locked: true }),
      }),
    ),
    replicas: of('volume').map(({ name, phase, size, text }) => {
      const volume = state.volumes.get(name)
      const desired = deriveDesiredState(state, node).replicas.find((one) => one.volume === name)
      const isUp = desired && (phase === 'Ready' || text('role') !== '')
      const replication = isUp ? flawed(state, node, desired, text) : undefined
      const fallback = phase === 'Ready' ? (volume?.spec.sizeBytes ?? 0) : 0
      return observedReplica(volume ? contentUidOf(volume) : `no-volume-${name}`, {
        phase,
        message: text('message'),
        sizeBytes: size('size') ?? fallback,
        allocatedBytes: size('allocated') ?? 0,
        devicePath: phase === 'Ready' ? `/dev/keelson/${name}` : '',
        ...(text('filesystem') !== '' && { filesystem: text('filesystem') }),
        ...(text('verified') !== '' && {
          verifiedToken: volume?.status.verification?.operation ?? '',
        }),
        ...replicationItem(replication),
        ...(desired?.replication && appliedEpoch(desired.replication, replication)),
      })
    }),
    snapshots: of('snapshot').map(({ name, phase, size, text }) => {
      const method = text('method')
      return observedSnapshot(state.snapshots.get(name)?.meta.uid ?? `no-snapshot-${name}`, {
        phase,
        message: text('message'),
        copiedBytes: size('copied') ?? 0,
        ...(method !== '' && { method: method as SnapshotMethod }),
      })
    }),
  }
}

/** A replicated device in its desired state, except for the deviations in the text. */
function flawed(state: StateView, node: string, replica: DesiredReplica, text: Item['text']) {
  const bytes = (key: string) => {
    const [peer = '', size = '0'] = text(key).split(':')
    return peer === '' ? undefined : ([peer, parseSize(size)] as const)
  }

  const [peers, differing] = bytes('apart') ?? ['', 0]
  const apart = new Map(peers.split('+').map((peer) => [peer, differing]))
  const filling = bytes('filling')
  const syncing = bytes('syncing')
  return replicationState(replica, {
    apart: withRefusingPeers(state, node, replica, apart),
    ...(text('quorum') !== '' && { quorum: text('quorum') === 'yes' }),
    marked: bytes('marked'),
    ...(filling && { filling }),
    ...(syncing && { syncing }),
    ...(text('disk') !== '' && { disk: text('disk') }),
    ...(text('role') !== '' && { role: text('role') }),
    ...(text('connection') !== '' && { connection: text('connection') }),
  })
}

function parseItem(text: string): Item {
  const match =
    /^(hold|pool|volume|snapshot)\/([^=]+)=(Pending|Ready|Failed|Absent)((?:,.*)?)$/.exec(text)
  if (!match) throw new Error(`"${text}" is not KIND/NAME=PHASE[,key=value…]`)

  const [, kind = '', name = '', phase = '', rest = ''] = match
  const entries = rest.split(',').map((pair) => pair.split('=') as [string, string?])
  const values = new Map(entries.map(([key, value = '']) => [key, value]))
  return {
    kind,
    name,
    phase: phase as ItemPhase,
    size: (key) => (values.has(key) ? parseSize(values.get(key)!) : undefined),
    text: (key) => values.get(key) ?? '',
  }
}
