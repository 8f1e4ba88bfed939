/** Lists a file pool's contents to compute its capacity. */
import type { PoolConfig, PoolState } from '../driver.ts'
import type { FileContext } from './context.ts'
import type { PoolDirectory } from './pool-directory.ts'
import { readPoolState } from './pool-state.ts'
import { listSnapshots } from './snapshot-store.ts'
import { readTrashBytes } from './trash.ts'
import { listVolumes } from './volume-store.ts'

/**
 * Lists a file pool's volumes, snapshots and trash, and returns its state with the resulting free
 * space.
 */
export async function readPoolCapacity(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
): Promise<PoolState> {
  const [volumes, storedSnapshots, trashBytes] = await Promise.all([
    listVolumes(pool, directory),
    listSnapshots(pool, directory),
    readTrashBytes(pool, directory),
  ])

  const snapshots = storedSnapshots.map((snapshot) => snapshot.state)
  return readPoolState(context, pool, directory, { volumes, snapshots, trashBytes })
}
