/** Backups that an earlier version wrote stay restorable, with and without Keelson. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  createFileHarness,
  mountTestFilesystem,
  type TestFilesystem,
} from '../../agent/src/storage/pools/file/testing.ts'
import { codeBlocks, readText } from '../docs/markdown.ts'
import { createClient, RECOVERY_KEY, REPOSITORY, STORED_TARGET, seedDirectory } from './client.ts'
import { createTestNode, SOURCE, type TestNode } from './node.ts'

const MiB = 2 ** 20

let directory: string
let xfs: TestFilesystem
let node: TestNode

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-backup-format-'))
  xfs = await mountTestFilesystem('xfs')
  node = await createTestNode(await createFileHarness(xfs.directory, 'FILE_THIN'))
})
afterAll(async () => {
  await node?.close()
  await xfs?.unmount()
  await rm(directory, { recursive: true })
})

it('lists and restores the backups of manifest version 1', async () => {
  const client = createClient(node, { location: STORED_TARGET })
  expect(await client.list()).toEqual(['full', 'incremental'])
  expect(await client.restore('incremental', 5 * MiB)).toBe(
    '551a5d1e3d8db487c8793a827c9bfd71069138175b3c597d82653d2ae3778630',
  )
})

it("the manual's restic and qemu-img commands restore the backup of a volume that was grown and trimmed", async () => {
  const location = join(directory, 'my target')
  await seedDirectory(location)

  const client = createClient(node, { location })
  await node.write(0, 2 * MiB, 'monday')

  const monday = await client.backUp('monday', 4 * MiB)
  await node.ensureVolume(SOURCE, 6 * MiB)
  await node.discard(4096, MiB)
  await node.write(5 * MiB, 10_000, 'tuesday')
  await client.backUp('tuesday', 6 * MiB, monday)

  const [, list, , download] = codeBlocks(
    readText('docs/how-to/recovery/restore-without-keelson.md'),
  )

  const { stdout } = await createLocalRunner().run({
    file: 'bash',
    args: ['-eu', '-o', 'pipefail', '-c', `cd\n${list}${download}sha256sum disk.raw`],
    env: {
      HOME: directory,
      TARGET: location,
      KEY: RECOVERY_KEY,
      REPOSITORY: REPOSITORY.name,
      BACKUP: 'tuesday',
      DISK: 'data',
    },
    timeoutMs: 600_000,
  })

  expect(stdout).toContain('name=monday')
  expect(stdout).toContain('1.qcow2: OK')
  expect(stdout).toContain(`${await node.checksum(SOURCE, 6 * MiB)}  disk.raw`)
})
