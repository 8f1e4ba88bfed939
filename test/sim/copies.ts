/** What the simulated disks hold of a volume, read below DRBD. */
import type { FakeContent, FakePool } from '@keelson/agent/storage/pools'
import { contentUidOf, type Volume } from '@keelson/shared/model'
import { readMetadata } from '../../agent/src/storage/drbd/fake/metadata.ts'
import type { SimulatedHost } from './host.ts'
import { missingWrites } from './journal.ts'
import type { World } from './world.ts'

/** A volume's data in one pool. */
export interface Copy {
  readonly node: string
  readonly pool: FakePool
  readonly uid: string
  readonly content: FakeContent
}

/** The copies on these nodes that have one of the content UIDs. */
export function copiesOf(
  { uids }: { readonly uids: Iterable<string> },
  hosts: readonly SimulatedHost[],
): Copy[] {
  const copies: Copy[] = []
  for (const { disk, name: node } of hosts) {
    for (const pool of disk.pools.values()) {
      for (const uid of uids) {
        const volume = pool.volumes.get(uid)
        if (volume) copies.push({ node, pool, uid, content: volume.content })
      }
    }
  }

  return copies
}

/** The target of an unfinished resync or transfer is of no use without its source. */
export function isConsistent({ pool, uid }: Copy): boolean {
  const volume = pool.volumes.get(uid)!
  return !volume.unlinked && readMetadata(volume)?.state !== 'Inconsistent'
}

/** The living nodes whose disk has every acknowledged write, and could be used without force. */
export function nodesWithAllWrites({ hosts, journal }: World, volume: Volume): string[] {
  const uid = contentUidOf(volume)
  const history = journal.find(uid)

  return copiesOf({ uids: [uid] }, hosts)
    .filter((copy) => isUsable(copy) && !(history && missingWrites(history, copy.content).length))
    .map(({ node }) => node)
}

function isUsable({ pool, uid }: Copy): boolean {
  const volume = pool.volumes.get(uid)!
  return !volume.unlinked && (!volume.backing || readMetadata(volume)?.state === 'UpToDate')
}

/** Whether two disks agree on every block, acknowledged or not. */
export function isSameContent(a: FakeContent, b: FakeContent): boolean {
  return a.size === b.size && [...a].every(([offset, data]) => b.get(offset) === data)
}
