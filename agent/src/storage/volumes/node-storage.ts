/**
 * Looks up this node's snapshots and volume devices by UID, for drivers that copy their data, such
 * as backup and export.
 */
import type { DesiredState } from '@keelson/shared/model'
import type { NodeStorage } from '../../reconcile/index.ts'
import type { StorageDriver } from '../pools/driver.ts'
import type { ObservedItemStore } from './observed-items.ts'
import { toPoolConfig } from './plan.ts'
import { promisedBytesAt } from './promised-space.ts'

/**
 * Gives drivers such as backup and export access to this node's snapshots and writable volume
 * devices. A lookup returns undefined unless the item is currently desired and Ready.
 */
export function createNodeStorage(
  driver: StorageDriver,
  desired: () => DesiredState | undefined,
  observed: ObservedItemStore,
): NodeStorage {
  return {
    snapshot(uid) {
      const state = desired()
      const snapshot = state?.snapshots.find(
        (candidate) => candidate.uid === uid && candidate.intent === 'Present',
      )

      const pool = state?.pools.find((candidate) => candidate.uid === snapshot?.poolUid)
      if (!state || !pool || observed.snapshots.get(uid)?.phase !== 'Ready') return undefined

      const config = toPoolConfig(state, pool)
      return {
        read: (use) => driver.readSnapshot(config, uid, use),
        scan: (options) => driver.scanSnapshot(config, uid, options),
      }
    },
    promisedBytesAt: (directory) => promisedBytesAt(directory, desired(), observed.replicas),
    writableDevice(volumeUid) {
      const replica = desired()?.replicas.find((candidate) => candidate.volumeUid === volumeUid)
      const status = observed.replicas.get(volumeUid)
      if (replica?.intent !== 'Present' || status?.phase !== 'Ready') return undefined

      // The Primary role must also be desired: the initial sync promotes the device only briefly.
      const isPrimary = replica.replication?.primary && status.replication?.role === 'Primary'
      if (replica.replication && !isPrimary) return undefined

      if (!replica.offline) return status.devicePath || undefined

      // A volume that is offline for a migration is written through its kernel device, but only
      // after its stable path has been removed, so that no consumer can open it.
      const isPathRemoved = status.devicePath === ''
      return (isPathRemoved && status.kernelDevice) || undefined
    },
  }
}
