/** Live storage migrations through the agent's NBD server, with real libvirt and QEMU. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { poolDirectory } from '../e2e/cluster.ts'
import { assemble } from '../lab/scenarios/counter.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { type GuestCluster, startGuestCluster } from './host.ts'
import { askerOf, untilPhase } from './life.ts'
import { killingVirsh, untilWriting } from './storage-migration.ts'

const MIB = 2 ** 20
const DATA = Buffer.concat([randomBytes(4 * MIB)], 60 * MIB)
const started = new AsyncDisposableStack()
const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '3m'))
let cluster: GuestCluster
let trigger: string
let domain: string

async function readVolume(name: string): Promise<Buffer> {
  const path = join(cluster.deviceDirectory, name)
  await expect.poll(() => existsSync(path)).toBe(true)

  const args = [`if=${path}`, 'bs=4M', 'iflag=direct', 'status=none']
  return execFileSync('dd', args, { maxBuffer: 64 * MIB })
}

function allocatedBytesOf(name: string): number {
  const loop = basename(realpathSync(join(cluster.deviceDirectory, name)))
  const file = readFileSync(`/sys/block/${loop}/loop/backing_file`, 'utf8').trim()
  return statSync(file).blocks * 512
}

async function createThickVolume(name: string, size: string, content: Buffer): Promise<void> {
  await ask(`volume create ${name} --size ${size} --pool thick`)
  writeFileSync(join(cluster.deviceDirectory, name), content, { flag: 'r+', flush: true })
}

/** Issues a request on the disk, as its guest would. qemu-io needs one without an I/O thread. */
function runGuestIo(command: string): void {
  const line = `qemu-io -d scsi0-0-0-0 "${command}"`
  expect(cluster.libvirt.virsh('qemu-monitor-command', domain, '--hmp', line).trim()).toBe('')
}

/** Returns the operation when virsh has met the fault; see `killingVirsh`. */
async function migrateWithFault(volume: string, fault: string): Promise<string> {
  writeFileSync(trigger, `${fault}\n`)
  const { operation } = await ask(`volume migrate ${volume} --pool main --no-wait`)
  await expect.poll(() => existsSync(trigger)).toBe(false)
  return operation
}

async function untilEnded(operation: string): Promise<void> {
  const { code, stderr } = await cluster.keelson('operation', 'watch', operation)
  if (code !== 0) throw new Error(stderr)
}

async function expectWritingGuest(boots: number): Promise<void> {
  expect(await untilWriting(() => readVolume('root'))).toMatchObject({ boots })
  expect(cluster.libvirt.virsh('dumpxml', domain)).not.toMatch(/qcow2|'nbd'/)
}

beforeAll(async () => {
  const { path } = started.use(await temporaryDirectory())
  trigger = join(path, 'trigger')
  writeFileSync(join(path, 'virsh'), killingVirsh(trigger), { mode: 0o755 })
  vi.stubEnv('PATH', `${path}:${process.env.PATH}`)
  started.defer(() => void vi.unstubAllEnvs())

  cluster = started.use(await startGuestCluster())

  const directory = await poolDirectory(cluster, 'thick')
  await ask(`pool create thick --node e2e --kind FILE --path ${directory}`)
  await createThickVolume('root', '16MiB', assemble(path, 'blocks'))
  await createThickVolume('data', '60MiB', DATA)
  await createThickVolume('fixed', '60MiB', DATA)

  const disks = '--volume root --volume data,bus=scsi --volume fixed,ro'
  domain = (await ask(`vm create web --cpu 1 --memory 16MiB ${disks}`)).virtualMachine.meta.uid
  await untilPhase(ask, 'web', 'RUNNING')
})
afterAll(() => started.disposeAsync())

it('migrating a read-only disk allocates space only for its data', async () => {
  await ask('volume migrate fixed --pool main')

  expect((await readVolume('fixed')).equals(DATA)).toBe(true)
  expect(allocatedBytesOf('fixed')).toBeLessThan(5 * MIB)
})

it('erases already copied data that the guest zeroes, either during the copy or before the copy is retried', async () => {
  const { operation } = await ask('volume migrate data --pool main --bandwidth 1MiB --no-wait')
  const job = (): string => cluster.libvirt.virsh('blockjob', domain, 'sda', '--raw')
  const copiedBytes = (): number => Number(/cur=(\d+)/.exec(job())?.[1] ?? 0)
  await expect.poll(copiedBytes).toBeGreaterThan(4 * MIB)

  writeFileSync(trigger, 'before blockjob\n')
  await expect.poll(() => existsSync(trigger)).toBe(false)
  runGuestIo('write -z 0 1M')

  const mirror = (): string | undefined =>
    /protocol='nbd'.*index='(\d+)'/.exec(cluster.libvirt.virsh('dumpxml', domain))?.[1]

  const first = mirror()
  cluster.agent = cluster.startAgent()
  await expect.poll(() => mirror() ?? first).not.toBe(first)
  await expect.poll(copiedBytes).toBeGreaterThan(4 * MIB)

  runGuestIo('write -z 2M 1M')
  runGuestIo('write -P 0 3M 512')
  runGuestIo('write -P 7 9M 512')
  cluster.libvirt.virsh('blockjob', domain, 'sda', '--bandwidth=0')
  await untilEnded(operation)

  const expected = Buffer.from(DATA)
    .fill(0, 0, MIB)
    .fill(0, 2 * MIB, 3 * MIB + 512)
    .fill(7, 9 * MIB, 9 * MIB + 512)

  expect((await readVolume('data')).equals(expected)).toBe(true)
  expect(allocatedBytesOf('data')).toBeLessThan(5 * MIB)
})

it.each(['--disk-only', '--shallow', '--pivot'])(
  'resumes the guest on the old copy if libvirt refuses %s',
  async (word) => {
    const operation = await migrateWithFault('root', `refuse ${word}`)

    await expect(untilEnded(operation)).rejects.toThrow('stays on e2e/thick')
    await expectWritingGuest(1)
  },
)

it('resumes the guest on the old copy if the agent dies before the copy is complete', async () => {
  const operation = await migrateWithFault('root', 'before --abort')
  cluster.agent = cluster.startAgent()

  await expect(untilEnded(operation)).rejects.toThrow('the agent restarted')
  await expectWritingGuest(1)
})

it.each(['after --disk-only', 'after --shallow'])(
  'a disk migration survives an agent that is killed %s',
  async (fault) => {
    const operation = await migrateWithFault('root', fault)
    cluster.agent = cluster.startAgent()

    await untilEnded(operation)
    await expectWritingGuest(1)
    await ask('volume migrate root --pool thick')
  },
)

it("restarts the VM on the old copy of its disk if QEMU dies while it uses the migration's overlay", async () => {
  const operation = await migrateWithFault('root', 'after --disk-only')
  cluster.libvirt.killVm(domain)
  cluster.agent = cluster.startAgent()

  await expect(untilEnded(operation)).rejects.toThrow('the VM has stopped')
  await expectWritingGuest(2)
})
