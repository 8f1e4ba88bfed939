/** Checks whether a disk can be removed from its node safely. */
import { type PhysicalDisk, plural } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { workloadsOn } from '../../cluster/rebalance/drain-target.ts'
import { poolsOnDisk } from './lookup.ts'
import { describeDiskUse } from './plan.ts'

/** Reasons against pulling the disk, one sentence each; none if it does no harm. */
export function whyNotPull(state: StateView, node: string, disk: PhysicalDisk): readonly string[] {
  const diskId = `${node}/${disk.kernelName}`
  const pools = poolsOnDisk(state, node, disk)
  if (pools.length === 0) {
    const use = describeDiskUse(disk)
    return use === '' ? [] : [`it ${use}`]
  }

  return pools.map((id) => {
    // A pool's ID is "NODE/NAME".
    const name = id.slice(node.length + 1)
    const volumeCount = workloadsOn(state, { node, pool: name }).length
    const snapshotCount = [...state.nodeIndex.snapshotsOn(node)].filter((snapshot) =>
      state.snapshots
        .get(snapshot)
        ?.status.replicas.some((copy) => copy.node === node && copy.pool === name),
    ).length
    if (volumeCount > 0) {
      return `pool ${id} holds ${plural(volumeCount, 'volume')}; drain it: keelson disk drain ${diskId}`
    }

    if (snapshotCount > 0) {
      return `pool ${id} holds ${plural(snapshotCount, 'snapshot')}, to be deleted first`
    }

    return `pool ${id} uses the disk; delete the pool: keelson pool delete ${name} --node ${node}`
  })
}
