/** Gives outgoing transfers access to this node's snapshots and volumes. */
import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredState } from '@keelson/shared/model'
import type { StorageDriver } from '../pools/driver.ts'
import type { TransferSource } from '../transfer/index.ts'
import type { Executor } from './executor.ts'
import { toPoolConfig } from './plan.ts'
import type { PoolScanner } from './pool-scanner.ts'

/** The parts of the reconciler that a transfer source reads. */
export interface TransferSourceDeps {
  readonly desired: () => DesiredState | undefined
  readonly driver: StorageDriver
  readonly executor: Executor
  readonly scanner: PoolScanner
}

/**
 * Gives outgoing transfers read access to this node's volumes and snapshots. The methods throw
 * UNAVAILABLE while the volume is not offline yet, or the pool has not been scanned.
 */
export function createTransferSource(deps: TransferSourceDeps): TransferSource {
  const { driver, executor, scanner } = deps
  return {
    volumeDevice(uid) {
      const replica = deps.desired()?.replicas.find(({ volumeUid }) => volumeUid === uid)
      const view = replica && scanner.view().get(replica.poolUid)
      const volume = view?.kind === 'Listed' ? view.listing.volumes.get(uid) : undefined

      // The volume is offline if it has a kernel device, is not `ready`, and has no running step. A
      // `ready` volume still has its stable path, through which a consumer could write to it.
      if (
        volume?.kernelDevice === undefined ||
        volume.ready ||
        executor.running(`replica/${uid}`)
      ) {
        throw new KeelsonError('UNAVAILABLE', 'the source has not taken the volume offline yet')
      }

      return volume.kernelDevice
    },
    async readSnapshot(uid, read) {
      const desired = deps.desired()
      const snapshot = desired?.snapshots.find((candidate) => candidate.uid === uid)
      const pool = desired?.pools.find((candidate) => candidate.uid === snapshot?.poolUid)
      if (!desired || !pool || scanner.view().get(pool.uid)?.kind !== 'Listed') {
        throw new KeelsonError('UNAVAILABLE', 'the source pool is not available')
      }

      await driver.readSnapshot(toPoolConfig(desired, pool), uid, read)
    },
  }
}
