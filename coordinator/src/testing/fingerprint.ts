/** Serializes a cluster state, so that tests can compare two. */
import { RECORD_KINDS, type StateView } from '../state/index.ts'

/**
 * Everything in a state as one text, records and indexes alike: two states with the same text
 * answer every question the same way.
 */
export function fingerprint(state: StateView): string {
  const { nodeIndex } = state
  const sorted = (set: ReadonlySet<string | number>) => [...set].sort()
  const tables = RECORD_KINDS.map((kind) => {
    const table = state.table(kind)
    return [kind, table.sortedIds().map((id) => [id, table.get(id)])]
  })

  const pools = nodeIndex
    .candidates()
    .map(({ pool, node, promisedBytes, replicaCount }) =>
      JSON.stringify([pool, node, promisedBytes, replicaCount]),
    )
    .sort()

  const nodes = state.nodes
    .sortedIds()
    .map((node) => [
      node,
      sorted(nodeIndex.volumesOn(node)),
      sorted(nodeIndex.snapshotsOn(node)),
      sorted(nodeIndex.vmsOn(node)),
      sorted(nodeIndex.poolsOn(node)),
      sorted(nodeIndex.minorsOn(node)),
      sorted(nodeIndex.portsOn(node)),
    ])

  const volumes = state.volumes
    .sortedIds()
    .map((name) => [
      name,
      nodeIndex.volumeByUid(state.volumes.get(name)!.meta.uid),
      sorted(nodeIndex.snapshotsOf(name)),
      sorted(nodeIndex.vmsOf(name)),
      state.runningOperation('VolumeResize', `volume/${name}`)?.meta.name,
      state.runningOperation('SnapshotRestore', `volume/${name}`)?.meta.name,
      state.runningOperation('VolumeMove', `volume/${name}`)?.meta.name,
    ])

  const snapshots = state.snapshots
    .sortedIds()
    .map((name) => [
      nodeIndex.snapshotByUid(state.snapshots.get(name)!.meta.uid),
      state.runningOperation('SnapshotCreate', `snapshot/${name}`)?.meta.name,
    ])

  const numbers = [state.revision, state.lastEventSequence]
  return JSON.stringify([numbers, tables, pools, nodes, volumes, snapshots])
}
