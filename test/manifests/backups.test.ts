/** Backups through the CLI, on simulated nodes. */
import { existsSync } from 'node:fs'
import { readFile, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

const MANIFEST = `
backupTarget: { meta: { name: s3 }, spec: { location: "https://s3.example.com/cli-test" } }
virtualMachine:
  meta: { name: web }
  spec:
    runPolicy: halted
    compute: { vcpus: 1, memoryBytes: 1GiB }
    disks: [{ name: root, newVolume: { spec: { sizeBytes: 8MiB } } }]
storagePool: { meta: { name: local }, spec: { node: sim-a-01, kind: file-thin, path: /pool } }
`

const CREDENTIALS =
  '\uFEFF[default]\r\naws_access_key_id = id\r\naws_secret_access_key = "hush"\r\n'

let cluster: Cluster
const path = (name: string): string => join(dirname(cluster.config), name)

beforeAll(async () => {
  cluster = await startCluster()
  await cluster.ok('apply', MANIFEST)
  await writeFile(path('aws'), CREDENTIALS, 'utf16le')
  await cluster.ok(
    `backup-target update s3 --save-key ${path('key')} --credentials-file ${path('aws')} --bandwidth 0`,
  )
})

afterAll(() => cluster[Symbol.asyncDispose]())

it("saves a backup target's key in a private file, never overwrites that file, and exports no secret", async () => {
  const key = await readFile(path('key'), 'utf8')
  expect((await stat(path('key'))).mode & 0o777).toBe(0o600)

  for (const [line, problem] of [
    ['create nas', '--location'],
    ['create nas --location /cli/nas', 'a recovery key is required'],
    [`create nas --save-key ${path('key')} --location /cli/nas`, 'it exists'],
    [`create nas --key-file ${path('aws')} --location /cli/nas`, 'is not a recovery key'],
    [`create nas --save-key ${path('unused')} --location backups`, 'absolute path'],
    [`update s3 --save-key ${path('unused')}`, 'another recovery key'],
    [`create nas --key-file ${path('key')} --location /cli/unreachable --read-only`, 'cannot open'],
  ]) {
    expect((await cluster.run(`backup-target ${line}`)).stderr).toContain(problem)
  }

  expect([await readFile(path('key'), 'utf8'), existsSync(path('unused'))]).toEqual([key, false])

  const exported = await cluster.ok('export')
  expect(exported).toContain('s3.example.com')
  expect(exported).not.toMatch(new RegExp(`hush|${key.trim()}`))
  expect(await cluster.ok('backup-target delete nas')).toBe('backup-target/nas deleted\n')
})

it('"backup restore --all" restores a deleted VM from its newest backup, and does not restore its disk a second time', async () => {
  await expect.poll(() => cluster.ok('volume list')).toContain('Ready')
  expect(await cluster.ok('backup create --vm web')).toMatch(
    /web-\d{8}-\d{6} +vm\/web +s3 +Ready +full/,
  )
  await cluster.ok('backup create newest --vm web')
  await cluster.ok('backup create disk --volume web-root')
  await cluster.ok('backup verify newest')
  await cluster.ok('vm delete web')
  await expect.poll(() => cluster.ok('volume list -o name')).toBe('')
  await expect
    .poll(async () => (await cluster.run('backup restore --all --dry-run')).stderr)
    .toContain('only VMs and volumes that were deleted')

  const restore = 'backup restore --all --include-deleted'
  expect((await cluster.run(restore)).stderr).toContain('its backup disk is newer than newest')
  expect(await cluster.ok(`${restore} --prefer vm`)).toBe('vm/web restored from backup/newest\n')
  expect(await cluster.ok('backup restore --all')).toBe('')
  await cluster.ok('diff', MANIFEST)
  expect(await cluster.ok('backup show newest')).not.toContain('never')
  expect(await cluster.ok('backup delete newest')).toBe('backup/newest deleted\n')
})
