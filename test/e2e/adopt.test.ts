/** All system disks are lost, and a new cluster adopts the data in the pools of real agents. */
import { randomBytes } from 'node:crypto'
import { mkdir, open, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { writeReplicaFile } from '../../agent/src/storage/drbd/superblock-fixture.ts'
import { type StartedCluster, startCluster } from '../programs/cluster.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { detachLoops, execute } from './cluster.ts'

const NODES = ['n1', 'n2']
const SIZE_BYTES = 8 * 2 ** 20
const REPLICATED_UID = '0a0a0a0a-0000-4000-8000-000000000001'
const [LOCAL, STALE, LATEST] = [0, 1, 2].map(() => randomBytes(SIZE_BYTES)) as [
  Buffer,
  Buffer,
  Buffer,
]

const stack = new AsyncDisposableStack()
const poolUids = new Map<string, string>()
let disks: string
let cluster: StartedCluster

const poolFlags = (node: string): string =>
  `data --node ${node} --kind FILE_THIN --path ${join(disks, node)}`

async function ask(line: string) {
  const ran = await cluster.keelson(...line.split(' '), '-o', 'json')
  expect(ran, line).toMatchObject({ code: 0 })
  return ran.json()
}

async function refusal(line: string): Promise<string> {
  const { code, stderr } = await cluster.keelson(...line.split(' '))
  expect(code, line).not.toBe(0)
  return stderr
}

async function startNodes(): Promise<StartedCluster> {
  cluster = await startCluster()
  for (const node of NODES) cluster.startAgent(node, `--data=${cluster.path(node)}`)
  await cluster.untilOnline(NODES.length)
  return cluster
}

async function deviceOf(volume: string): Promise<string> {
  return (await ask(`volume show ${volume}`)).volume.status.replicas[0].devicePath
}

async function holds(volume: string, data: Buffer): Promise<boolean> {
  return (await readFile(await deviceOf(volume))).subarray(0, SIZE_BYTES).equals(data)
}

const replicaFile = (node: string): string =>
  join(disks, node, 'volumes', `shop--db.${REPLICATED_UID}.img`)

beforeAll(async () => {
  disks = stack.use(await temporaryDirectory()).path
  stack.defer(async () => void (await detachLoops(disks)))

  {
    await using _lost = await startNodes()

    for (const node of NODES) {
      await mkdir(join(disks, node))
      poolUids.set(node, (await ask(`pool create ${poolFlags(node)}`)).storagePool.meta.uid)
    }

    await ask('volume create logs --size 8MiB --node n1')
    await writeFile(await deviceOf('logs'), LOCAL, { flag: 'r+', flush: true })
    await ask('snapshot create monday --volume logs')
  }

  await detachLoops(disks)
  await writeReplicaFile(replicaFile('n1'), 'Full', STALE, 'A000:0:0:0:1:1:0')
  await writeReplicaFile(replicaFile('n2'), 'Full', LATEST, 'B001:A000:0:0:1:1:1')
  stack.use(await startNodes())
})
afterAll(() => stack.disposeAsync())

it('takes a pool over only by its UID, and creates none in its place', async () => {
  async function failure(flags: string): Promise<string> {
    await ask(`pool create ${flags} --no-wait`)

    const show = async () => (await cluster.keelson('pool', 'show', 'n1/data')).stdout
    await expect.poll(show, { interval: 1_000 }).toContain('Failed')
    const shown = await show()
    await ask('pool delete data --node n1')
    return shown
  }

  expect(await failure(poolFlags('n1'))).toContain(poolUids.get('n1'))

  const unmounted = `data --node n1 --kind FILE_THIN --path ${join(disks, 'unmounted')}`
  await failure(`${unmounted} --adopt ${poolUids.get('n1')}`)
  expect(await readdir(disks)).toEqual(NODES)

  await ask(`pool create ${poolFlags('n1')} --adopt ${poolUids.get('n1')}`)
})

it('does not call a copy the newest until it has seen all replicas', async () => {
  expect(await refusal('volume adopt shop--db --name db')).toContain('only 1 of 2 replicas')

  await ask(`pool create ${poolFlags('n2')} --adopt ${poolUids.get('n2')}`)
  const { stdout } = await cluster.keelson('volume', 'foreign', 'list')
  expect(stdout).toMatch(/^logs +n1\/data +newest +8 MiB/m)
  expect(stdout).toMatch(/^shop--db +n2\/data +newest +8 MiB.*\nshop--db +n1\/data +older/m)
})

it('adopts the newest copy byte for byte, and leaves the copies unchanged', async () => {
  const file = replicaFile('n2')
  const before = await readFile(file)
  await ask('tenant create shop')

  expect(await refusal('volume adopt shop--db')).toContain('--name db --tenant shop')
  expect(await refusal('volume adopt shop--db --name db --node n1')).toContain('is older')
  await ask('volume adopt shop--db --name db --tenant shop --dry-run')
  expect((await ask('volume list')).volumes).toEqual([])

  await ask('volume adopt shop--db --name db --tenant shop')
  await ask('volume adopt logs')
  expect(await refusal('volume adopt logs')).toContain('already exists')
  expect(await holds('shop/db', LATEST)).toBe(true)
  expect(await holds('logs', LOCAL)).toBe(true)

  await writeFile(await deviceOf('shop/db'), STALE, { flag: 'r+', flush: true })
  await ask('snapshot create tuesday --volume shop/db')
  expect((await readFile(file)).equals(before)).toBe(true)

  await ask('volume adopt shop--db --name older --node n1 --force')
  expect(await holds('older', STALE)).toBe(true)
})

it('deletes foreign data only after its adoption, and not while it is open', async () => {
  await ask('volume delete logs')
  expect(await refusal('volume foreign delete logs --yes')).toContain('no Ready volume')
  await ask('volume adopt logs')

  const [file] = (await ask('volume foreign list')).foreignVolumes
  const path = join(disks, 'n1', 'volumes', `logs.${file.uid}.img`)

  {
    const { stdout } = await execute('/usr/sbin/losetup', ['--find', '--show', path], {})
    await using _guest = await open(stdout.trim())
    expect(await refusal('volume foreign delete logs --yes --force')).toContain('is in use on n1')
  }

  await ask('volume foreign delete logs --dry-run')
  expect(await readFile(path)).toHaveLength(SIZE_BYTES)

  await ask('volume foreign delete logs --yes')
  await ask('volume foreign delete shop--db --yes')
  expect((await ask('volume foreign list')).foreignVolumes).toEqual([])
  expect(await readdir(join(disks, 'n1', 'snapshots'))).toEqual([])
  expect(await holds('logs', LOCAL)).toBe(true)
})

it('shows tenants no foreign data', async () => {
  const { token } = await ask('cluster token create --user eve --role admin --tenant shop')
  for (const line of ['volume foreign list', 'volume adopt logs --name mine']) {
    const environment = { KEELSON_CONFIG: cluster.config, KEELSON_TOKEN: token }
    const launcher = join(import.meta.dirname, '../../keelson')
    expect((await execute(launcher, line.split(' '), environment)).stderr).toMatch(/tenant/)
  }
})
