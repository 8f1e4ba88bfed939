import { randomBytes } from 'node:crypto'
import { mkdir, mkdtempDisposable, readFile, stat, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MARKER_REPOSITORY } from '@keelson/shared/backup-format'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import {
  downloadClusterBackup,
  downloadKubernetesBackup,
  printClusterBackups,
} from '../store/cluster-backups/index.ts'
import { createMemoryDisk, openMemoryStore, verifyBackup } from '../store/index.ts'
import { uploadStates } from './cluster-backups.ts'

const HOUR_MS = 3_600_000

it("stores Kubernetes' snapshot beside the cluster state, and keeps it while none is fresh", async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-test-'))
  const location = directory.path
  const path = (name: string) => join(location, name)
  const from = { location, region: '', keyFile: path('key'), credentialsFile: undefined }
  const clock = createFakeClock({ now: Date.UTC(2030, 0, 1) })
  const job = {
    store: openMemoryStore(createMemoryDisk()),
    clock,
    signal: new AbortController().signal,
    target: { location },
    recoveryKey: 'ab'.repeat(32),
    retention: { keepLast: 1, keepDaily: 0, keepWeekly: 0, keepMonthly: 0, timeZone: 'UTC' },
    cluster: 'c1',
    schedule: 'state',
  }

  await writeFile(from.keyFile, job.recoveryKey)
  await mkdir(path(MARKER_REPOSITORY))
  await writeFile(path(`${MARKER_REPOSITORY}/config`), '')

  const run = (runStartedAt: number) => uploadStates({ ...job, runStartedAt }, path('newest'))

  async function takeSnapshot() {
    const content = randomBytes(100_000)
    await writeFile(path('newest'), content)
    await utimes(path('newest'), new Date(clock.now()), new Date(clock.now()))
    return content
  }

  async function fetchSnapshot() {
    await downloadKubernetesBackup(from, 'latest', path('fetched'))
    return readFile(path('fetched'))
  }

  // The cluster state is stored all the same, and a retry adds what is missing.
  expect(await run(1)).toMatchObject({
    createdAt: clock.now(),
    error: expect.stringContaining('the leader cannot read'),
  })
  await expect(fetchSnapshot()).rejects.toThrow('has no backup of Kubernetes')
  await takeSnapshot()
  expect(await run(1)).not.toHaveProperty('error')

  clock.set(HOUR_MS)
  const second = await takeSnapshot()
  expect(await run(2)).not.toHaveProperty('error')

  clock.set(5 * HOUR_MS)
  expect(await run(3)).toHaveProperty('error', expect.stringContaining('is from 2030-01-01T01:00'))

  expect((await fetchSnapshot()).equals(second)).toBe(true)
  expect((await stat(path('fetched'))).mode & 0o777).toBe(0o600)

  await downloadClusterBackup(from, 'latest', path('state'))
  expect((await verifyBackup(path('state'))).createdAt).toBe(clock.now())

  const lines: string[] = []
  await printClusterBackups(from, (line) => lines.push(line))
  expect(lines.map((line) => line.trim().split(/ +/).at(-1))).toEqual([
    'SCHEDULE',
    'state',
    'state/kubernetes',
  ])
})
