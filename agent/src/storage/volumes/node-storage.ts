/**
 * Looks up this node's snapshots and volume devices by UID, for drivers that copy their data, such
 * as backup and export.
 */
import type { DesiredState } from '@keelson/shared/model'
import type { NodeStorage } from '../../reconcile/index.ts'
import type { StorageDriver } from '../pools/driver.ts'
import type { ObservedItemStore } from './observed-items.ts'
import { toPoolConfig } from './plan.ts'

/** Each lookup uses the current desired and observed state. */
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
    writableDevice(volumeUid) {
      const replica = desired()?.replicas.find((candidate) => candidate.volumeUid === volumeUid)
      const status = observed.replicas.get(volumeUid)
      if (replica?.intent !== 'Present' || status?.phase !== 'Ready') return undefined

      // The initial sync also promotes the device, but only briefly.
      const isPrimary = replica.replication?.primary && status.replication?.role === 'Primary'
      if (replica.replication && !isPrimary) return undefined

      if (replica.offline) return (status.devicePath === '' && status.kernelDevice) || undefined
      return status.devicePath || undefined
    },
  }
}
