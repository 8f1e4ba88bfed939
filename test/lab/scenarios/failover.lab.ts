/** Live migration and automatic failover of a VM on three nodes. Needs DRBD 9 for quorum. */

import { afterAll, beforeAll, expect, it } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import type { LabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import {
  assemble,
  createCounterVolume,
  startVmCluster,
  untilCounting,
  VM_NODES,
} from './counter.ts'
import { readSum, write } from './data.ts'
import { isolate, rejoin } from './partitions.ts'
import { isRedundant } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'

const SIGKILL_MASK = 1n << 8n

const started = new AsyncDisposableStack()
let lab: Lab
let cluster: LabCluster
let partitioned: LabHost
let successor: LabHost
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))

beforeAll(async () => {
  lab = started.use(await startLab({ ...VM_NODES, name: 'failover' }))
  cluster = started.use(await startVmCluster(lab))
  await createCounterVolume(cluster)
  await ask('vm create web --cpu 1 --memory 16MiB --volume root')
})
afterAll(() => started.disposeAsync())

const othersThan = (host: LabHost): LabHost[] => lab.hosts.filter((other) => other !== host)

async function setConnected(host: LabHost, isConnected: boolean): Promise<void> {
  for (const other of othersThan(host)) lab[isConnected ? 'heal' : 'cut'](host.name, other.name)
  await host.setControlLink(isConnected)
}

async function expectLiveMigration(
  from: LabHost,
  to: LabHost,
  { vm = 'web', volume = 'root' } = {},
): Promise<void> {
  const before = await untilCounting(from, volume)
  await ask(`vm migrate ${vm} --to ${to.name}`)

  const after = await untilCounting(to, volume)
  expect(after).toMatchObject({ surprises: 0, bootCount: before.bootCount })
  expect(after.count).toBeGreaterThan(before.count)

  // A diskless node removes its DRBD device instead of keeping it as a secondary.
  await from.waitFor(`drbdadm role ${volume} | grep -x Secondary || ! drbdsetup status ${volume}`)
}

it('live-migrates a VM while its guest writes to disk', async () => {
  const first = lab.host((await untilPhase(ask, 'web', 'RUNNING')).node)
  partitioned = othersThan(first)[0]!
  await expectLiveMigration(first, partitioned)
})

/**
 * The vCPU threads whose QEMU has not received SIGKILL. A killed QEMU never runs the guest again,
 * but any of its threads can remain in the kernel until its suspended I/O ends.
 */
async function countLiveVcpus(host: LabHost): Promise<number> {
  const statuses = await host.ok(`
    for pid in $(pgrep qemu-system); do
      grep -sh -e ^Name -e ^ShdPnd /proc/$pid/task/*/status || true
    done`)

  const vcpus = [...statuses.matchAll(/(?:TCG|KVM)\nShdPnd:\s+(\w+)/g)]
  return vcpus.filter(([, pending]) => (BigInt(`0x${pending}`) & SIGKILL_MASK) === 0n).length
}

/** Records the writes that the guest acknowledges on its serial console. */
async function recordAcknowledgements(host: LabHost): Promise<void> {
  await cluster.untilVolume('root', isRedundant)
  await host.ok('socat -u UNIX:$(echo /run/keelson/machines/*.console) - >/run/acks &')
  await host.waitFor('[ $(wc -l </run/acks) -gt 10 ]')
  expect(await countLiveVcpus(host)).toBe(1)
}

/** Returns the other node on which the VM restarts, alone and with all acknowledged writes. */
async function expectFailover(from: LabHost): Promise<LabHost> {
  const isElsewhere = ({ node }: { node: string }): boolean => node !== from.name
  const to = lab.host((await untilPhase(ask, 'web', 'RUNNING', isElsewhere)).node)

  expect(await countLiveVcpus(from)).toBe(0)

  const last = await from.ok("grep -axE '[0-7]{11}' /run/acks | tail -n 1")
  const { bootCount, surprises } = await untilCounting(to)
  expect(surprises).toBe(0)

  // One more write may have reached the replicas without being acknowledged.
  expect(bootCount - Number.parseInt(last, 8)).toBeOneOf([0, 1])
  return to
}

async function untilRejoined(host: LabHost): Promise<void> {
  await host.waitFor(`
    ! pgrep qemu-system && drbdadm role root | grep -x Secondary &&
      [ $(drbdsetup status root | grep -c disk:UpToDate) = 3 ]`)
  await cluster.untilVolume('root', isRedundant)
}

it('restarts a VM on another node with every acknowledged write when its node is partitioned', async () => {
  await recordAcknowledgements(partitioned)
  await setConnected(partitioned, false)
  successor = await expectFailover(partitioned)
})

it('lets the old node rejoin without a reboot, and run the guest again', async () => {
  await setConnected(partitioned, true)
  await cluster.untilNode(partitioned.name, 'ONLINE')
  await untilRejoined(partitioned)

  // The old node must first report that it has removed its instance of the VM.
  const dryRun = ['vm', 'migrate', 'web', '--to', partitioned.name, '--dry-run']
  await expect.poll(() => cluster.run(...dryRun), { interval: 5_000 }).toMatchObject({ code: 0 })
  await expectLiveMigration(successor, partitioned)
  expect((await cluster.run('event', 'list')).stdout).not.toMatch(/SplitBrain|NodeRebooted/)
})

it('reports a VM as not ready and fails it over when its node loses only its replication links', async () => {
  await recordAcknowledgements(partitioned)
  isolate(lab, partitioned.name)

  const notReady = expect.objectContaining({
    type: 'Ready',
    status: 'CONDITION_STATUS_FALSE',
    message: expect.stringContaining('quorum'),
  })

  await expect
    .poll(async () => (await ask('vm show web')).virtualMachine.status)
    .toMatchObject({ node: partitioned.name, conditions: expect.arrayContaining([notReady]) })
  successor = await expectFailover(partitioned)

  rejoin(lab, partitioned.name)
  await untilRejoined(partitioned)
})

it('all three replicas are identical after the failovers', async () => {
  await ask('vm update web --run-policy halted')

  // The guest ignores the power button.
  await successor.waitFor('pkill qemu-system; drbdadm role root | grep -x Secondary')
  const read = 'dd if=$(drbdadm sh-ll-dev root) bs=1M count=16 iflag=direct status=none | md5sum'
  const sums = await Promise.all(lab.hosts.map((host) => host.ok(`set -o pipefail; ${read}`)))
  expect(new Set(sums).size).toBe(1)
})

it('writes on a node that reaches one replica only through the other', async () => {
  await ask('volume create far --size 16MiB --class patient')
  await cluster.untilVolume('far', isRedundant)

  const writer = lab.host('n1')
  lab.cut('n1', 'n3')
  await writer.waitFor('drbdsetup status far | grep -q connection:Connecting')
  await ask('volume attach far --node n1')
  const sum = await write(writer, 'far', 'through n2')
  expect(await writer.ok('drbdsetup show far')).toMatch(/on-no-data-accessible\s+suspend-io;/)

  lab.heal('n1', 'n3')
  await cluster.untilVolume('far', isRedundant)
  await ask('volume detach far')
  await ask('volume attach far --node n3')
  expect(await readSum(lab.host('n3'), 'far')).toBe(sum)
})

it('live-migrates a VM between two nodes that have no replica of its disk', async () => {
  await ask(`class create single --replicas 1 --always-replicated --access remote ${PATIENT}`)
  await ask('volume create lean --size 16MiB --class single')

  const holder = lab.host((await ask('volume show lean')).volume.status.replicas[0].node)
  const copy = 'dd of=/run/keelson/volumes/lean bs=64K iflag=fullblock conv=sync,fsync'
  await ask(`volume attach lean --node ${holder.name}`)
  await holder.ok(copy, { input: assemble(lab.directory, 'counter') })
  await ask('volume detach lean')

  await ask('vm create app --cpu 1 --memory 16MiB --volume lean')
  await untilPhase(ask, 'app', 'RUNNING', ({ node }) => node === holder.name)

  const [first, second] = othersThan(holder) as [LabHost, LabHost]
  const names = { vm: 'app', volume: 'lean' }
  await expectLiveMigration(holder, first, names)
  await expectLiveMigration(first, second, names)
  await expectLiveMigration(second, holder, names)
})
