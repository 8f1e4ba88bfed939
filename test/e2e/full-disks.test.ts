/** Real agents, coordinators and etcd whose data is on a file system that fills up. */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, statfsSync } from 'node:fs'
import { join } from 'node:path'
import type { Finding } from '@keelson/shared/model'
import { freePort } from '@keelson/shared/testing'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { type Cluster, createCluster, startCluster } from '../programs/cluster.ts'
import { execute } from '../programs/execute.ts'
import { temporaryDirectory, until } from '../programs/index.ts'

const MIB = 1024 ** 2

let cleanup: AsyncDisposableStack
let disk: string

beforeEach(async () => {
  cleanup = new AsyncDisposableStack()
  disk = join(cleanup.use(await temporaryDirectory()).path, 'disk')
  mkdirSync(disk)
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=200m', 'tmpfs', disk])
  cleanup.defer(() => void execFileSync('umount', ['--lazy', disk]))
})
afterEach(() => cleanup.disposeAsync())

function leaveFree(bytes: number): void {
  const { bavail, bsize } = statfsSync(disk)
  execFileSync('fallocate', ['--length', String(bavail * bsize - bytes), join(disk, 'most')])
}

/** Writes until the disk refuses, because the programs on it change the free space meanwhile. */
function fill(): void {
  const append = ['if=/dev/zero', `of=${disk}/fill`, 'bs=1M', 'oflag=append', 'conv=notrunc']
  const { stderr } = spawnSync('dd', append, { encoding: 'utf8', env: { LC_ALL: 'C' } })
  expect(stderr).toContain('No space left on device')
}

/** Waits until the findings with a reason of this form are exactly the expected one, or none. */
async function untilFinding(cluster: Cluster, form: RegExp, expected?: string, effect = /^/) {
  const [finding] = await until(expected ?? 'no finding', async () => {
    // A program that was replacing a file has freed the old one since.
    if (existsSync(join(disk, 'fill'))) fill()

    const status = await cluster.keelson('cluster', 'status', '-o', 'json')
    if (status.stdout === '') return undefined

    const all: Finding[] = status.json().status.findings ?? []
    const found = all.filter(({ reason }) => form.test(reason))
    const isExpected = found.map(({ reason }) => reason).join() === (expected ?? '')
    return isExpected && found.every((one) => effect.test(one.effect)) ? found : undefined
  })

  return finding
}

it("reports a node's disk as it fills, and places nothing there until it has space", async () => {
  const cluster = cleanup.use(await startCluster())
  const run = (line: string) => cluster.keelson(...line.split(' '))
  const untilDisk = (reason?: string, effect?: RegExp) =>
    untilFinding(cluster, /^SystemDisk/, reason, effect)

  const agent = cluster.startAgent('n1', `--data=${disk}/agent`)
  await cluster.untilOnline(1)
  const createPool = (name: string) =>
    run(`pool create ${name} --node n1 --kind FILE_THIN --path ${cluster.path(name)} --no-wait`)

  await createPool('a')
  await until('the pool', async () => /Ready/.test((await run('pool list')).stdout) || undefined)

  leaveFree(10 * MIB)
  await untilDisk('SystemDiskLow', /agent has less than 25 MiB free/)
  expect(await run('volume create v --size 1MiB --dry-run')).toMatchObject({ code: 0 })

  fill()
  await createPool('b')
  const agentError = /cannot write \S+ledger.json: ENOSPC: no space left on device;/
  expect(await untilDisk('SystemDiskFull', agentError)).toMatchObject({
    urgency: expect.stringMatching(/now/i),
    subjects: ['node/n1'],
  })
  expect(await run('volume create v --size 1MiB')).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('system disk is full'),
  })

  // An agent must also start on that disk.
  await agent.stop()
  await untilFinding(cluster, /^(HostOffline|SystemDisk)/, 'HostOffline')
  cluster.startAgent('n1', `--data=${disk}/agent`)
  await untilDisk('SystemDiskFull', agentError)

  for (const name of ['most', 'fill']) rmSync(join(disk, name))
  await untilDisk()
  expect(await run('volume create v --size 1MiB --pool b --dry-run')).toMatchObject({ code: 0 })
})

it('reports the disk of the embedded store, also after a restart on it', async () => {
  const cluster = cleanup.use(await createCluster())
  const coordinator = cluster.startCoordinator(0, `--data=${disk}/coordinator`)
  await cluster.untilServing()
  await untilFinding(cluster, /^StoreDisk/, 'StoreDiskLow')

  fill()
  const effect = /coordinator\/store has 0 B free; changes and failovers are refused/
  await untilFinding(cluster, /^StoreDisk/, 'StoreDiskFull', effect)

  await coordinator.stop()
  cluster.startCoordinator(0, `--data=${disk}/coordinator`)
  await untilFinding(cluster, /^StoreDisk/, 'StoreDiskFull', effect)

  rmSync(join(disk, 'fill'))
  await untilFinding(cluster, /^StoreDisk/, 'StoreDiskLow')
})

it('names the path if a first start finds the disk full', async () => {
  fill()

  const flags = [`--data=${disk}/coordinator`, `--listen=127.0.0.1:${await freePort()}`]
  expect(await execute('keelson-coordinator', ['run', ...flags], {})).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${disk}/coordinator/store-location.json: the disk is full`),
  })
})

it('reports the disk of an etcd member, and names it once no coordinator can lead', async () => {
  const etcd = cleanup.use(await startEtcd(`--data-dir=${disk}/etcd`))
  const cluster = cleanup.use(await createCluster({ etcd: [etcd.endpoint] }))
  cluster.startCoordinator(0, `--data=${disk}/coordinator`)
  await cluster.untilServing()
  cluster.startAgent('n1', `--data=${disk}/agent`)
  await cluster.untilOnline(1)

  leaveFree(MIB)
  await untilFinding(cluster, /^StoreMemberDisk/, 'StoreMemberDiskFull')

  fill()
  const refusal = await until('a refusal', async () => {
    const label = `l${Date.now()}=${'x'.repeat(60)}`
    const { stderr } = await cluster.keelson('node', 'label', 'n1', label, '--timeout=3s')
    return stderr.includes('its disk is full') ? stderr : undefined
  })

  expect(refusal).toContain(`0 B free in ${disk}/coordinator`)
})
