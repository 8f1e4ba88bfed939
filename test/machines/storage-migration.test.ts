/** Storage migration between file pools, with the real programs and a guest under real libvirt. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { poolDirectory } from '../e2e/cluster.ts'
import { assemble } from '../lab/scenarios/counter.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { type GuestCluster, startGuestCluster } from './host.ts'
import { askerOf, untilPhase } from './life.ts'
import { killingVirsh, readBlocks, untilWriting } from './storage-migration.ts'

const started = new AsyncDisposableStack()
const DATA = randomBytes(24 * 2 ** 20)
let cluster: GuestCluster
let trigger: string
let domain: string
const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '3m'))

function readVolume(name: string): Buffer {
  const args = [`if=${join(cluster.deviceDirectory, name)}`, 'bs=4M', 'iflag=direct', 'status=none']
  return execFileSync('dd', args, { maxBuffer: 2 ** 26 })
}

async function readRoot(): Promise<Buffer> {
  await expect.poll(() => existsSync(join(cluster.deviceDirectory, 'root'))).toBe(true)
  return readVolume('root')
}

async function createVolume(name: string, size: string, content: Buffer): Promise<void> {
  await ask(`volume create ${name} --size ${size} --pool main`)
  writeFileSync(join(cluster.deviceDirectory, name), content, { flag: 'r+', flush: true })
}

async function poolOf(volume: string): Promise<string> {
  return (await ask(`volume show ${volume}`)).volume.status.replicas[0].pool
}

async function untilEnded(operation: string): Promise<void> {
  const { code, stderr } = await cluster.keelson('operation', 'watch', operation)
  if (code !== 0) throw new Error(stderr)
}

/** Starts to move the root disk to its other pool, and returns when the agent has been killed. */
async function migrateUntilKilled(point: string): Promise<{ operation: string; pool: string }> {
  const pool = (await poolOf('root')) === 'main' ? 'other' : 'main'
  writeFileSync(trigger, `${point}\n`)
  const { operation } = await ask(`volume migrate root --pool ${pool} --no-wait`)
  await expect.poll(() => existsSync(trigger)).toBe(false)
  return { operation, pool }
}

beforeAll(async () => {
  const { path } = started.use(await temporaryDirectory())
  trigger = join(path, 'trigger')
  writeFileSync(join(path, 'virsh'), killingVirsh(trigger), { mode: 0o755 })
  vi.stubEnv('PATH', `${path}:${process.env.PATH}`)
  started.defer(() => void vi.unstubAllEnvs())
  cluster = started.use(await startGuestCluster())
  await ask(
    `pool create other --node e2e --kind FILE_THIN --path ${await poolDirectory(cluster, 'other')}`,
  )
  await createVolume('root', '16MiB', assemble(path, 'blocks'))
  await createVolume('data', '24MiB', DATA)

  const created = await ask(
    'vm create web --cpu 1 --memory 16MiB --volume root --volume data,ro --tpm',
  )

  domain = created.virtualMachine.meta.uid
  await untilPhase(ask, 'web', 'RUNNING')
})
afterAll(() => started.disposeAsync())

it('moves a disk that is being written, and keeps it thin', async () => {
  const directory = join(cluster.directory, 'other/volumes')
  const before = readdirSync(directory)
  await untilWriting(readRoot)
  await ask('volume migrate root --pool other')

  const { boots, count } = await untilWriting(readRoot)
  expect(boots).toBe(1)

  const file = readdirSync(directory).find((name) => !before.includes(name))!
  expect(statSync(join(directory, file)).blocks - count).toBeLessThan(4096)
})

it('a disk migration obeys its bandwidth limit, and can be cancelled', async () => {
  const { operation } = await ask('volume migrate data --pool other --bandwidth 1MiB --no-wait')
  const job = (): string => cluster.libvirt.virsh('blockjob', domain, 'vdb', '--raw').trim()
  await expect.poll(job, { interval: 500 }).toContain('bandwidth=1\n')
  await ask(`operation cancel ${operation}`)
  await expect.poll(job, { interval: 500 }).toBe('')
  expect(await poolOf('data')).toBe('main')
})

it('keeps the VM on the old copy of its disk if the new copy cannot be written', async () => {
  const path = await poolDirectory(cluster, 'small')
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=256M', 'tmpfs', path])
  started.defer(() => void execFileSync('umount', ['--lazy', path]))
  started.defer(async () => void (await cluster.detachLoops(path)))
  await ask(`pool create small --node e2e --kind FILE_THIN --path ${path}`)
  writeFileSync(trigger, 'before blockcopy\n')

  const { operation } = await ask('volume migrate data --pool small --no-wait')
  await expect.poll(() => existsSync(trigger)).toBe(false)
  execFileSync('mount', ['-o', 'remount,size=8M', path])
  cluster.agent = cluster.startAgent()
  await expect(untilEnded(operation)).rejects.toThrow(/free space.*stays on e2e\/main/)
  expect(await untilWriting(readRoot)).toMatchObject({ boots: 1 })
})

it.each(['before --pivot', 'after --pivot', 'before resume'])(
  'a disk migration survives an agent that is killed %s',
  async (point) => {
    const { operation, pool } = await migrateUntilKilled(point)
    cluster.agent = cluster.startAgent()
    await untilEnded(operation)
    expect(await poolOf('root')).toBe(pool)
    expect(await untilWriting(readRoot)).toMatchObject({ boots: 1 })
  },
)

it('restarts the VM on the old disk if QEMU dies after switching to the new disk but before that is recorded', async () => {
  const { operation, pool } = await migrateUntilKilled('after --pivot')
  const { count } = await readBlocks(readRoot)
  cluster.libvirt.killVm(domain)
  cluster.agent = cluster.startAgent()
  await expect(untilEnded(operation)).rejects.toThrow('the VM has stopped')
  expect(await poolOf('root')).not.toBe(pool)
  expect(await untilWriting(readRoot)).toMatchObject({ boots: 2 })
  expect((await readRoot()).readUInt32LE((count + 1) * 512 + 4)).toBe(count + 1)
})

it('empties a pool by migrating a read-only disk, the TPM state and an unused volume', async () => {
  await createVolume('idle', '24MiB', DATA)
  const { disks } = await untilPhase(ask, 'web', 'RUNNING')
  const firmware = disks.at(-1).volume
  await ask(`volume migrate ${firmware} --pool main`)

  const { volumes } = await ask('pool migrate main --pool other')
  expect(volumes).toEqual(expect.arrayContaining(['data', 'idle', firmware]))
  await ask('pool delete e2e/main')
  for (const name of ['data', 'idle']) expect(readVolume(name).equals(DATA), name).toBe(true)
  expect(readVolume(firmware).includes('keelson-firmware')).toBe(true)
  expect(await untilWriting(readRoot)).toMatchObject({ boots: 2 })
})

it('a migrated volume can be resized, snapshotted and booted from, and its name can be reused after deletion', async () => {
  const addresses = (): unknown =>
    cluster.libvirt.virsh('dumpxml', domain).match(/<address type='pci'.*|dev='vd.'|<serial>.*/g)

  const before = addresses()
  await ask('volume update root --size 20MiB')
  await ask('vm stop web --force')
  await ask('snapshot create saved --volume root')
  await ask('snapshot rollback saved')
  await ask('vm start web')
  expect(await untilWriting(readRoot)).toMatchObject({ boots: 3 })
  expect(addresses()).toEqual(before)
  await ask('volume delete idle')
  await ask('volume create idle --size 4MiB --pool other')
  expect(readVolume('idle').equals(Buffer.alloc(4 * 2 ** 20))).toBe(true)
})
