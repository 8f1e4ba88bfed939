/** Shrinks etcd's database files, which compaction alone never does. */
import { KeelsonError } from '@keelson/shared/errors'
import { MaintenanceService } from '@keelson/shared/etcd-api'
import type { EtcdClient } from './client.ts'

const MIN_UNUSED_BYTES = 100 * 2 ** 20
const TIMEOUT_MS = 120_000

/**
 * Defragments one member whose file is at least half unused, etcd's leader last, and returns its
 * endpoint. The member pauses meanwhile, so nothing is done unless all are healthy.
 */
export async function defragmentNext(
  client: EtcdClient,
  minUnusedBytes: number = MIN_UNUSED_BYTES,
): Promise<string | undefined> {
  const due: string[] = []
  for (const { answer, endpoint } of await client.callEach(MaintenanceService.status, {})) {
    if (answer instanceof KeelsonError || answer.leader === 0n) return undefined

    const unusedBytes = answer.dbSize - answer.dbSizeInUse
    if (unusedBytes < minUnusedBytes || unusedBytes < answer.dbSizeInUse) continue
    if (answer.leader === answer.header?.memberId) due.push(endpoint)
    else due.unshift(endpoint)
  }

  const [next] = due
  if (next !== undefined) await client.callAt(next, MaintenanceService.defragment, {}, TIMEOUT_MS)
  return next
}
