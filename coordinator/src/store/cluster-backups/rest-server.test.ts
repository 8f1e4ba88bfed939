/** State backups with real restic, to a directory that only the other end of a relay opens. */
import { hash, randomBytes } from 'node:crypto'
import { globSync, statSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { MARKER_REPOSITORY, READ_CYCLE_MS } from '@keelson/shared/backup-format'
import { callThrough, type FileCall, serveFileRequest } from '@keelson/shared/restic'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createMemoryDisk, openMemoryStore } from '../index.ts'
import { downloadClusterBackup, startRestServer, uploadClusterBackup } from './index.ts'

const KEY = 'ab'.repeat(32)
const SECRET = 'the private key of the CA'
/** Its pack takes several chunks. */
const IMAGE = randomBytes(5 * 2 ** 20)

let directory: string
let location: string
let relayed: Uint8Array[]

const call: FileCall = callThrough((request) => {
  relayed.push(request.data)
  return serveFileRequest({ target: { location }, signal: new AbortController().signal }, request)
})

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-test-'))
  location = join(directory, 'nas')
  relayed = []
  await mkdir(join(location, MARKER_REPOSITORY), { recursive: true })
  await writeFile(join(location, MARKER_REPOSITORY, 'config'), '')
})

afterEach(() => rm(directory, { recursive: true }))

async function backUp(afterMs: number): Promise<void> {
  const failed = new AbortController()
  await using server = await startRestServer(call, (error) => failed.abort(error))
  const clock = createFakeClock()
  clock.set(afterMs)

  const store = openMemoryStore(createMemoryDisk())
  await store.commit({ guards: [], operations: [{ type: 'put', key: 'ca', value: SECRET }] })

  const file = { owner: '', sha256: hash('sha256', IMAGE), sizeBytes: IMAGE.length }
  await uploadClusterBackup({
    store,
    clock,
    signal: failed.signal,
    target: { location: '/not/mounted/here', relay: { call, restUrl: server.url } },
    recoveryKey: KEY,
    retention: { keepLast: 1, keepDaily: 0, keepWeekly: 0, keepMonthly: 0, timeZone: 'UTC' },
    cluster: 'c1',
    schedule: 'state',
    runStartedAt: clock.now(),
    images: [{ file, read: () => Readable.from([IMAGE]) }],
  })
}

/** Reads the directory itself, as a restore does. */
async function expectRestorable(): Promise<void> {
  const from = { location, region: '', keyFile: join(directory, 'key'), credentialsFile: undefined }
  await writeFile(from.keyFile, KEY)

  const { images } = await downloadClusterBackup(from, 'latest', join(directory, 'backup'))
  expect(await readFile(join(directory, 'backup'), 'utf8')).toContain(SECRET)
  expect(IMAGE.equals(await buffer(images[0]!.read()))).toBe(true)
}

function files(pattern: string): string[] {
  return globSync(join(location, 'cluster-state', pattern))
}

it('stores and expires backups that a restore can read, and shows the node no plain text', async () => {
  await backUp(0)
  await backUp(1_000)
  await expectRestorable()
  expect([files('snapshots/*').length, files('locks/*'), files('**/*-tmp-*')]).toEqual([3, [], []])
  expect(statSync(join(location, 'cluster-state')).mode & 0o777).toBe(0o700)
  expect(Buffer.concat(relayed).includes(IMAGE.subarray(0, 32))).toBe(false)
}, 300_000)

it.each([
  [
    'corrupt',
    async (pack: string) => writeFile(pack, (await readFile(pack)).fill(0, 1_000, 1_016)),
  ],
  ['truncated', (pack: string) => truncate(pack, 2 ** 20)],
  ['missing', (pack: string) => rm(pack)],
])(
  'does not reuse a %s image',
  async (_, damage) => {
    await backUp(0)
    await damage(files('data/*/*').sort((a, b) => statSync(b).size - statSync(a).size)[0]!)
    await backUp(READ_CYCLE_MS)
    await expectRestorable()
  },
  300_000,
)

it('writes nothing to the mount point of a missing share', async () => {
  await rm(join(location, MARKER_REPOSITORY), { recursive: true })
  await expect(backUp(0)).rejects.toThrow('no backup target was found')
  expect(await readdir(location)).toEqual([])
})

it('serves only the repository of state backups, and only with the password', async () => {
  for (const path of ['keelson/config', 'cluster-state/../keelson/config', '/cluster-state']) {
    await expect(call({ type: 'Delete', path })).rejects.toThrow('Invalid format')
  }

  await using server = await startRestServer(call, () => undefined)
  const { status } = await fetch(`${new URL(server.url).origin}/cluster-state/keys/`)
  expect(status).toBe(401)
})
