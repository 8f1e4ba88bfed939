/**
 * A seeded run of a coordinator with real restic, which mixes scheduled backups, retention and
 * damage to the target. SEED and ROUNDS vary it; 10 rounds apply every kind of damage.
 */
import { globSync, statSync } from 'node:fs'
import { cp, mkdtempDisposable, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededRng } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import {
  createFileHarness,
  mountTestFilesystem,
} from '../../agent/src/storage/pools/file/testing.ts'
import { startBackupCluster } from '../requests/backup-cluster.ts'
import { createClient, FAST_KEYS, REPOSITORY, seedDirectory } from './client.ts'
import { createTestNode, SOURCE } from './node.ts'
import { createRealStore } from './real-store.ts'

const MIB = 2 ** 20
const SIZE = 4 * MIB
const SEED = Number(process.env.SEED || 1)
const ROUNDS = Number(process.env.ROUNDS || 1)
const rng = seededRng(SEED)
const below = (limit: number): number => Math.floor(rng.next() * limit)

async function flipBit(path: string): Promise<void> {
  const data = await readFile(path)
  data[below(data.length)]! ^= 1
  await writeFile(path, data)
}

function damagesOf(location: string, olderCopy: string): [string, () => Promise<void>][] {
  const repository = join(location, REPOSITORY.name)

  /** restic's file names are random, so the seed chooses by age. */
  function pick(pattern: string, minBytes = 0, maxBytes = Infinity): string {
    const files = globSync(join(repository, pattern))
      .filter((path) => statSync(path).size >= minBytes && statSync(path).size < maxBytes)
      .sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs)

    return files[below(files.length)]!
  }

  return Object.entries({
    'lost data pack': () => rm(pick('data/*/*', 65_536)),
    'corrupt data pack': () => flipBit(pick('data/*/*', 65_536)),
    'lost index': () => rm(pick('index/*')),
    'truncated pack': () => truncate(pick('data/*/*', 65_536), 60_000),
    'corrupt snapshot': () => flipBit(pick('snapshots/*')),
    'lost metadata pack': () => rm(pick('data/*/*', 0, 65_536)),
    'corrupt index': () => flipBit(pick('index/*')),
    'lost snapshot': () => rm(pick('snapshots/*')),
    'corrupt metadata pack': () => flipBit(pick('data/*/*', 0, 65_536)),
    async 'older copy'() {
      await rm(repository, { recursive: true })
      await cp(olderCopy, repository, { recursive: true })
    },
  })
}

it('every backup that is still Ready can be restored after a scan or a new backup has found damage in the target', {
  timeout: ROUNDS * 600_000,
}, async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-damage-'))
  const location = join(directory.path, 'target')
  const olderCopy = join(directory.path, 'older')
  await seedDirectory(location, FAST_KEYS)

  const xfs = await mountTestFilesystem('xfs')
  onTestFinished(() => xfs.unmount())

  const node = await createTestNode(await createFileHarness(xfs.directory, 'FILE_THIN'))
  onTestFinished(() => node.close())

  const store = createRealStore(node, location)
  await using cluster = await startBackupCluster(store)
  const table = cluster.state.table('dataBackup')
  const checksums = new Map<string, string>()

  async function run(method: string, request: object): Promise<void> {
    await cluster.run(method, request)
    while (await store.runJobs()) await cluster.wait(3)
  }

  async function backUp(step: string): Promise<void> {
    await node.write(below(12) * (MIB / 4), MIB, rng.hex(8))
    await run('RunSchedule', { name: 'plan' })
    const added = [...table.values()].filter(({ meta }) => !checksums.has(meta.uid))
    expect(added, step).toMatchObject([{ status: { phase: 'Ready', message: '' } }])
    checksums.set(added[0]!.meta.uid, await node.checksum(SOURCE, SIZE))
  }

  async function checkAndRestore(step: string): Promise<void> {
    await run('ScanBackupTarget', { name: 'nas', readData: true })

    for (const { meta, status } of table.values()) {
      expect(status.phase, `${step}: ${status.message}`).toBe('Ready')
      if (status.damaged) continue

      const restored = createClient(node, { location }).restore(meta.uid, SIZE)
      await expect(restored, step).resolves.toBe(checksums.get(meta.uid))
    }
  }

  await run('CreateVolume', { name: 'data', spec: { sizeBytes: SIZE } })
  await run('CreateSchedule', {
    name: 'plan',
    spec: { cron: '@yearly', target: 'nas', keepLast: 2 },
  })
  await backUp('first backup')
  await cp(join(location, REPOSITORY.name), olderCopy, { recursive: true })

  const damages = damagesOf(location, olderCopy)
  for (let round = 0; round < ROUNDS; round++) {
    const [kind, damage] = damages[(SEED - 1 + round) % damages.length]!
    const step = `seed ${SEED}, round ${round}, ${kind}`
    await damage()
    if (below(2) === 0) await checkAndRestore(step)

    await backUp(step)
    await checkAndRestore(step)

    const all = [...table.values()].sort((a, b) => b.meta.createdAt - a.meta.createdAt)
    expect(all[0]!.status.damaged, step).toBe(false)

    for (const { meta, status } of all) {
      if (status.damaged && below(4) > 0) await run('DeleteBackup', { name: meta.name })
    }
  }

  expect(cluster.problems).toEqual([])
})
