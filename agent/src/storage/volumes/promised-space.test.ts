import { statfs } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import type { DesiredPool, DesiredReplica } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { mountTestFilesystem, type TestFilesystem } from '../pools/file/testing.ts'
import { promisedBytesAt } from './promised-space.ts'

const MIB = 2 ** 20

let filesystem: TestFilesystem

beforeAll(async () => {
  filesystem = await mountTestFilesystem('ext4', 512, 128 * MIB)
})
afterAll(() => filesystem.unmount())

/** The promise of a pool whose only volume has 8 MiB of data. */
function promisedMib(directory: string, sizeMib: number): Promise<number> {
  const pool = { uid: 'p', kind: 'FILE_THIN', path: filesystem.directory } as DesiredPool
  const replica = { intent: 'Present', poolUid: 'p', volumeUid: 'v', sizeBytes: sizeMib * MIB }
  const desired = { pools: [pool], replicas: [replica as DesiredReplica] }
  const observed = new Map([['v', { allocatedBytes: 8 * MIB }]])
  return promisedBytesAt(directory, desired, observed).then((bytes) => bytes / MIB)
}

it("keeps a pool's reserve and the unwritten part of its volumes from other files", async () => {
  const { blocks, bsize } = await statfs(filesystem.directory)
  const reserveMib = (blocks * bsize) / 20 / MIB

  expect(await promisedMib(filesystem.directory, 40)).toBeCloseTo(reserveMib + 32)
  expect(await promisedMib(filesystem.directory, 400)).toBeCloseTo(reserveMib)
  expect(await promisedMib(tmpdir(), 40)).toBe(0)
})
