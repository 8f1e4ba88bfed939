import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createStorageByKind } from './by-kind.ts'
import type { PoolConfig, StorageDriver } from './driver.ts'
import { writePoolRecord } from './pool-record.ts'

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-by-kind-'))
})
afterEach(() => rm(directory, { recursive: true }))

const pool: PoolConfig = {
  uid: 'p1',
  name: 'fast',
  clusterId: 'c1',
  path: '/pool',
  kind: 'FILE',
}

/** A node without ZFS, whose FILE driver fails every pool removal with this error. */
function storage(code: Code, reason?: 'in-use') {
  const removePool = () => Promise.reject(new KeelsonError(code, 'no', reason && { reason }))
  const driver = { removePool } as Partial<StorageDriver> as StorageDriver
  return createStorageByKind(new Map([['FILE', driver]]), directory)
}

it('a permanent driver error during pool removal is ignored only if the pool was never created on the node', async () => {
  const { removePool } = storage('FAILED_PRECONDITION')
  await removePool(pool)
  await removePool({ ...pool, kind: 'ZFS' })
  await writePoolRecord(directory, pool, 'prepared')
  await expect(removePool(pool)).rejects.toThrow('no')
  await expect(removePool({ ...pool, kind: 'ZFS' })).rejects.toThrow('cannot provide pool fast')
})

it.each([
  ['UNAVAILABLE', undefined],
  ['DATA_LOSS', undefined],
  ['FAILED_PRECONDITION', 'in-use'],
] as const)(
  'removing a pool that was never created still fails if the driver throws %s with reason %s',
  async (code, reason) => {
    await expect(storage(code, reason).removePool(pool)).rejects.toMatchObject({ code })
  },
)
