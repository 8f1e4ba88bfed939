import { hash } from 'node:crypto'
import { appendFile, mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  MARKER_REPOSITORY,
  repositoryAccess,
  STATE_REPOSITORY,
} from '@keelson/shared/backup-format'
import { openRepository } from '@keelson/shared/restic'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createMemoryDisk, openMemoryStore, verifyBackup, writeBackup } from '../index.ts'
import { openUploads } from '../uploads/index.ts'
import { STATE_FILE } from './catalog.ts'
import {
  appendedImages,
  type ClusterBackupJob,
  downloadClusterBackup,
  type ImageContent,
  printClusterBackups,
  restoreImages,
  storedImages,
  uploadClusterBackup,
} from './index.ts'

const IMAGE = Buffer.from('a disk\nimage')
const sha256 = hash('sha256', IMAGE)
const OWNERS = ['', 'abc']

async function uploadImages(directory: string): Promise<ImageContent[]> {
  const uploads = openUploads(join(directory, 'images'), 0)
  for (const owner of OWNERS) {
    await uploads.of(owner).write({ sha256, sizeBytes: IMAGE.length, offsetBytes: 0, data: IMAGE })
  }

  return storedImages(
    uploads,
    OWNERS.map((owner) => ({ owner, sha256 })),
  )
}

it('uploaded VM images are restored from a cluster backup file, and a truncated image is reported', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-test-'))
  const path = join(directory.path, 'backup')
  const files = (await uploadImages(directory.path)).map(({ file }) => file)
  await writeBackup(openMemoryStore(createMemoryDisk()), path, createFakeClock(), files)
  await appendFile(path, Buffer.concat([IMAGE, IMAGE.subarray(0, 3)]))

  const images = appendedImages(await verifyBackup(path))
  const restored = openUploads(join(directory.path, 'restored'), 0)
  expect([...(await restoreImages(restored, images))]).toEqual([
    [sha256, 'the backup is truncated'],
  ])
  await appendFile(path, IMAGE.subarray(3))
  await restoreImages(restored, images)

  for (const owner of OWNERS) {
    expect((await restored.of(owner).read(sha256, 0))?.data).toEqual(IMAGE)
  }
})

it('a backup schedule stores one cluster backup per run, ignores a truncated upload, and applies its retention rules', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-test-'))
  const location = directory.path
  const clock = createFakeClock()
  const job: ClusterBackupJob = {
    store: openMemoryStore(createMemoryDisk()),
    clock,
    signal: new AbortController().signal,
    target: { location },
    recoveryKey: 'ab'.repeat(32),
    retention: { keepLast: 1, keepDaily: 0, keepWeekly: 0, keepMonthly: 0, timeZone: 'UTC' },
    cluster: 'c1',
    schedule: 'state',
    runStartedAt: 1,
    images: (await uploadImages(location)).slice(1),
  }

  const from = { location, region: '', keyFile: join(location, 'key'), credentialsFile: undefined }
  await writeFile(from.keyFile, `\uFEFF${job.recoveryKey}\r\n`, 'utf16le')
  await expect(uploadClusterBackup(job)).rejects.toThrow('no backup target was found')
  await mkdir(join(location, MARKER_REPOSITORY))
  await writeFile(join(location, MARKER_REPOSITORY, 'config'), '')

  const first = await uploadClusterBackup(job)
  clock.set(1_000)
  expect(await uploadClusterBackup(job)).toEqual(first)

  const repository = openRepository(job.target, repositoryAccess(job.recoveryKey, STATE_REPOSITORY))
  await repository.store(STATE_FILE, [Buffer.from('trunc')], ['cluster=c1', 'schedule=state'])

  const lines: string[] = []
  await printClusterBackups(from, (line) => lines.push(line))
  expect(lines.map((line) => line.split(' ')[0])).toEqual(['ID', first.id.slice(0, 12)])

  await job.store.commit({ guards: [], operations: [{ type: 'put', key: 'added', value: '1' }] })

  const second = await uploadClusterBackup({ ...job, runStartedAt: 2 })
  expect((await repository.snapshotIds()).size).toBe(3)

  const { images } = await downloadClusterBackup(
    from,
    second.id.slice(0, 12),
    join(location, 'file'),
  )

  expect(await readFile(join(location, 'file'), 'utf8')).toContain('"added"')

  const restored = openUploads(join(location, 'restored'), 0)
  await restoreImages(restored, images)
  expect([await restored.has(sha256), await restored.of('abc').has(sha256)]).toEqual([false, true])
})
