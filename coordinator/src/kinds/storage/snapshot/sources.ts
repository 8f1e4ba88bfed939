/** Decides whether the replicas from which a snapshot is taken have every write. */
import type { Volume } from '@keelson/shared/model'
import { isReplicated, type StateView } from '../../../state/index.ts'
import { isCurrent } from '../replica/current-replicas.ts'
import { findReplica } from '../replica/status.ts'
import { activeWriters } from '../replica/writers.ts'

/**
 * The nodes among `sources` whose replicas are not proven current. The reports on which a request
 * was accepted can be older than the last writer, whose writes a replica may have missed.
 */
export function unprovenSources(
  state: StateView,
  volume: Volume,
  sources: readonly { readonly node: string }[],
): readonly string[] {
  if (!isReplicated(volume)) return []

  // A node that is no longer attached is not told to suspend its writes.
  const nodes = sources.map(({ node }) => node)
  if (activeWriters(volume).some(({ stage }) => stage !== 'Attached')) return nodes

  return nodes.filter((node) => {
    const replica = findReplica(volume, node)
    return !replica || !isCurrent(state, volume, replica)
  })
}
