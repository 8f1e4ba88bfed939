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

/** A host whose FILE pools cannot be removed for this reason, and which has no ZFS. */
function storage(code: Code, reason?: 'in-use') {
  const removePool = () => Promise.reject(new KeelsonError(code, 'no', reason && { reason }))
  const driver = { removePool } as Partial<StorageDriver> as StorageDriver
  return createStorageByKind(new Map([['FILE', driver]]), directory)
}

it('a pool that could not be made can be removed, whatever kept it from being made', async () => {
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
] as const)('but not when that is not certain: %s %s', async (code, reason) => {
  await expect(storage(code, reason).removePool(pool)).rejects.toMatchObject({ code })
})
