/** Knows the foreign volumes from the records alone, without asking the nodes. */
import type { StoragePool } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import type { NodeRecord } from './node-record.ts'
import { createSelection } from './selections.ts'

/** A volume in a pool that the node's desired state lacks. */
export interface ListedForeignVolume {
  readonly name: string
  readonly uid: string
}

/** The foreign volumes in a pool's last report, which lists each as "volume NAME (UID)". */
export function foreignVolumesIn({ status }: StoragePool): readonly ListedForeignVolume[] {
  return (status.foreignFiles ?? []).flatMap((entry) => {
    const [, name, uid] = /^volume (\S+) \((\S+)\)$/.exec(entry) ?? []
    return name && uid ? { name, uid } : []
  })
}

/** The pools that have reported any. */
export const poolsWithForeignVolumes = createSelection(
  (pool: StoragePool) => foreignVolumesIn(pool).length > 0,
)

const nodesWithForeignNames = createSelection((node: NodeRecord) => Boolean(node.foreignNames))

/** The nodes on which foreign data may have a device link or a DRBD resource of this name. */
export function nodesWithForeignName(state: StateView, storageName: string): readonly string[] {
  const pools = poolsWithForeignVolumes(state.pools).filter((pool) =>
    foreignVolumesIn(pool).some(({ name }) => name === storageName),
  )

  // A pool lists them only after its node has applied the acceptance, and lists no diskless client.
  const nodes = nodesWithForeignNames(state.nodes).filter(({ foreignNames }: NodeRecord) =>
    foreignNames?.includes(storageName),
  )

  return [...pools.map(({ spec }) => spec.node), ...nodes.map(({ meta }) => meta.name)]
}
