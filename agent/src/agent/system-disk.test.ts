import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { createSystemDisk } from './system-disk.ts'

const MIB = 1024 ** 2

it('reports a shortage of space, and ends each stage only well above its limit', () => {
  const disk = createSystemDisk()

  const isFullAt = (freeMib: number): boolean | undefined => {
    disk.noteSpace({ path: '/data', freeBytes: freeMib * MIB, totalBytes: 500_000 * MIB })
    return disk.problem()?.full
  }

  expect([6_000, 5_000, 6_000, 35, 30, 35, 45, 6_500].map(isFullAt)).toEqual([
    undefined,
    false,
    false,
    false,
    true,
    true,
    false,
    undefined,
  ])
})

it('reports a failed write until one succeeds, but not a rejected desired state', async () => {
  const disk = createSystemDisk()
  const fail = (error: KeelsonError) =>
    expect(disk.noteWrite(Promise.reject(error))).rejects.toBe(error)

  await fail(new KeelsonError('FAILED_PRECONDITION', 'desired state refused'))
  expect(disk.problem()).toBeUndefined()

  const cause = new Error("EROFS: read-only file system, open '/data/.ledger.json.tmp'")
  await fail(new KeelsonError('UNAVAILABLE', 'cannot write /data/ledger.json', { cause }))
  expect(disk.problem()).toEqual({
    full: true,
    message: 'cannot write /data/ledger.json: EROFS: read-only file system',
  })

  await disk.noteWrite(Promise.resolve())
  expect(disk.problem()).toBeUndefined()
})
