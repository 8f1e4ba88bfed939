/** Encrypted pools through the CLI: thin LVM unlocked by Tang, and ZFS unlocked by a TPM. */
import { spawnSync } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { AGENT_DATA, type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { startTang, startTpm, type Tang, type Tpm } from './key-servers.ts'

const MARKER = 'a-marker-that-only-this-volume-contains'
const DEVICES = '/run/keelson/volumes'
const TPM_STATE = join(tmpdir(), 'keelson-lab', 'luks-tpm')
const DISKS = ['plain', 'vault', 'tank', 'added'].map((name) => ({ name, sizeBytes: 2 ** 28 }))

const stack = new AsyncDisposableStack()
let lab: Lab
let n1: LabHost
let cluster: LabCluster
let tang: Tang
let spareTang: Tang
let tpm: Tpm
let recoveryKey: string

const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '3m')
const refusal = async (command: string) => (await cluster.run(...command.split(' '))).stderr
const statusOf = async (pool: string) => (await keelson(`pool show ${pool}`)).storagePool.status
const rawDisk = (name: string) => join(lab.directory, 'n1', 'disks', name)
const hasMarker = async (disk: string) => (await readFile(rawDisk(disk))).includes(MARKER)
const readMarker = (volume: string) =>
  n1.waitFor(`head -c ${MARKER.length} ${DEVICES}/${volume} || ! sleep 2`)

/** Random bytes follow the marker, so that ZFS does not compress its block. */
async function writeMarker(volume: string): Promise<void> {
  await n1.ok(`{ echo ${MARKER}; head -c 64K /dev/urandom; } |
    dd of=${DEVICES}/${volume} bs=1M iflag=fullblock conv=nocreat,fsync status=none`)
}

async function usageOf(name: string): Promise<string | undefined> {
  const listed: { disk: { serial: string; usage: string } }[] = (await keelson('disk list')).disks
  return listed.find(({ disk }) => disk.serial === `n1-${name}`)?.disk.usage
}

async function untilFree(name: string): Promise<void> {
  await expect.poll(() => usageOf(name), { interval: 5_000 }).toBe('DISK_USAGE_FREE')
}

async function powerCycle(): Promise<void> {
  await n1.powerCut()
  await tpm[Symbol.asyncDispose]()
  tpm = stack.use(await startTpm(TPM_STATE))
  await n1.boot()
  await cluster.startAgent('n1')
}

beforeAll(async () => {
  installTools(['test/lab/scenarios/luks'])
  stack.defer(() => rm(TPM_STATE, { recursive: true }))
  tpm = stack.use(await startTpm(TPM_STATE))

  const shape = () => tpm.qemuArgs
  lab = stack.use(
    await startLab({ name: 'luks', hosts: 1, image: 'encryption', disks: DISKS, shape }),
  )
  n1 = lab.host('n1')
  await n1.ok('ls /dev/tpmrm0')
  tang = stack.use(await startTang(join(lab.directory, 'tang')))
  spareTang = stack.use(await startTang(join(lab.directory, 'spare-tang')))
  cluster = stack.use(await startLabCluster(lab, { agentFlags: ['--log-level', 'debug'] }))
})
afterAll(() => stack.disposeAsync())

it('data written to a volume is readable on the raw disk only if the pool is not encrypted', async () => {
  const create = (name: string, flags: string) =>
    keelson(`pool create ${name} --node n1 --disks ${n1.disk(name)} ${flags}`)

  const servers = [spareTang, tang].map(({ thumbprint, url }) => `--tang ${url}=${thumbprint}`)
  await create('plain', '--kind LVM_THIN')

  const vault = await create('vault', `--kind LVM_THIN --encrypted ${servers.join(' ')}`)
  recoveryKey = vault.recoveryKey
  spareTang.isUp = false
  await create('tank', '--kind ZFS_THIN --encrypted')
  await keelson('class create secure --replicas 1 --encrypted')
  await keelson('volume create plain --size 8MiB --pool plain')

  for (const pool of ['vault', 'tank']) {
    await keelson(`volume create ${pool} --size 8MiB --pool ${pool} --class secure`)
  }

  const pools = ['plain', 'vault', 'tank']
  for (const pool of pools) await writeMarker(pool)
  await n1.ok('zpool sync')
  expect(await Promise.all(pools.map(hasMarker))).toEqual([true, false, false])
  expect(await refusal('pool recovery-key show vault')).toContain('has already been shown')
  expect(await n1.ok(`clevis luks pass -s 0 -d ${n1.disk('vault')}`)).toBe(recoveryKey)
})

it('encrypts an added disk with the same recovery key', async () => {
  await keelson('disk add n1/n1-added --pool vault')
  await n1.waitFor('sleep 3; [ $(pvs | grep -c "luks-.*keelson-vault") = 2 ]')
  await expect.poll(async () => Number((await statusOf('vault')).totalBytes)).toBeGreaterThan(4e8)
  await n1.ok(`cryptsetup open --test-passphrase ${n1.disk('added')}`, { input: recoveryKey })
})

it('a node boots unattended without a coordinator, and waits for the Tang server to unlock its pool', async () => {
  await cluster.coordinator.stop()
  tang.isUp = false
  await powerCycle()
  expect(await readMarker('tank')).toBe(MARKER)
  await n1.waitFor('sleep 1; grep -q "pool vault is locked" /var/log/keelson-agent.log')
  tang.isUp = true
  expect(await readMarker('vault')).toBe(MARKER)
  await cluster.startCoordinator()
})

it('reports a pool as locked while Tang is away, and unlocks it with the recovery key', async () => {
  tang.isUp = false
  await powerCycle()

  const locked = { reason: 'PoolLocked', message: expect.stringContaining(tang.url) }
  await expect
    .poll(() => statusOf('vault'), { interval: 5_000 })
    .toMatchObject({ phase: 'STORAGE_POOL_PHASE_PENDING', conditions: [locked] })

  const [replica] = (await keelson('volume show vault')).volume.status.replicas
  expect(replica).toMatchObject({ phase: 'REPLICA_PHASE_PENDING' })
  expect(await refusal('pool delete n1/vault --lost')).toContain('is locked, not lost')

  const file = join(lab.directory, 'recovery.key')
  await writeFile(file, recoveryKey.replace(/\w/g, '0'))
  expect(await refusal(`pool unlock vault --key-file ${file}`)).toContain('does not unlock')
  await writeFile(file, `${recoveryKey}\n`)
  await keelson(`pool unlock vault --key-file ${file}`)
  expect(await readMarker('vault')).toBe(MARKER)
})

it("keeps the recovery key out of the coordinator's store, the agent's local state and the logs", async () => {
  const input = recoveryKey
  const directory = join(lab.directory, 'coordinator')
  expect(spawnSync('grep', ['-rqFf', '-', directory], { input }).status).toBe(1)
  expect((await n1.sh(`grep -rqFf - ${AGENT_DATA} /var/log`, { input })).exitCode).toBe(1)
})

it('frees the disks of a deleted pool', async () => {
  await keelson('volume delete tank')
  await keelson('pool delete n1/tank')
  expect(await n1.ok(`wipefs ${n1.disk('tank')}`)).toBe('')
  await untilFree('tank')
})

it('encrypts a replacement disk, with a new recovery key', async () => {
  await n1.plugDisk({ name: 'old', sizeBytes: 2 ** 28, bus: 'scsi' })
  await untilFree('old')
  await keelson('class create replaced --replicas 1 --pool thick --encrypted')

  const before = await keelson('pool create thick --node n1 --kind LVM --disks n1-old --encrypted')

  async function swap(): Promise<void> {
    await expect
      .poll(async () => (await cluster.run('pool', 'show', 'thick')).code, { interval: 5_000 })
      .not.toBe(0)
    await n1.yankDisk('old')
    await expect.poll(() => usageOf('old'), { interval: 5_000 }).toBeUndefined()
    await n1.plugDisk({ name: 'new', sizeBytes: 2 ** 28, bus: 'scsi' })
  }

  const [after] = await Promise.all([keelson('disk replace n1/n1-old --yes'), swap()])
  expect(after.recoveryKey).not.toBe(before.recoveryKey)
  await n1.ok(`cryptsetup open --test-passphrase ${n1.disk('new')}`, { input: after.recoveryKey })
  await keelson('volume create thick --size 8MiB --class replaced')
  await n1.ok(`cmp -n 8M ${DEVICES}/thick /dev/zero`)
  await writeMarker('thick')
  expect(await hasMarker('new')).toBe(false)
})
