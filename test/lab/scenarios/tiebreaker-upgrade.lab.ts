/** A volume of 0.5.0 with a tiebreaker converts while a guest writes to it. Needs DRBD 9. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { build } from '../fresh-containers.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { type Counter, createCounterVolume, EMULATION, untilCounting, VM_NODES } from './counter.ts'
import { diskfulNodes, isEqual, isRedundant, writesAlone } from './replicas.ts'

const started = new AsyncDisposableStack()
let lab: Lab
let cluster: LabCluster
let writer: LabHost
let peer: LabHost
let tiebreaker: LabHost
let counter: Counter
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))

beforeAll(async () => {
  const previous = build('test/lab/image/previous-checkout')
  vi.stubEnv('LAB_PREVIOUS_CHECKOUT', previous)
  lab = started.use(await startLab({ ...VM_NODES, name: 'tiebreaker-upgrade' }))

  const settings = ['node.offline-after=45s']
  cluster = started.use(await startLabCluster(lab, { agentFlags: EMULATION, previous, settings }))
})
afterAll(() => started.disposeAsync())

/** The guest checks each of its writes, and would note a restart. */
async function expectGuestUndisturbed(): Promise<void> {
  const next = await untilCounting(writer)
  expect(next).toMatchObject({ surprises: 0, bootCount: counter.bootCount })
  expect(next.count).toBeGreaterThan(counter.count)
  counter = next
}

it('runs a guest on two replicas and a tiebreaker of the previous release', async () => {
  await createCounterVolume(cluster, {}, 2)
  await ask('vm create web --cpu 1 --memory 16MiB --volume root')
  writer = lab.host((await untilPhase(ask, 'web', 'RUNNING')).node)
  counter = await untilCounting(writer)

  const nodes = diskfulNodes(await cluster.untilVolume('root', isEqual))
  expect(nodes).toContain(writer.name)
  peer = lab.host(nodes.find((node) => node !== writer.name)!)
  tiebreaker = lab.hosts.find(({ name }) => !nodes.includes(name))!
  expect(await tiebreaker.ok('drbdadm dstate root')).toMatch(/^Diskless/)
})

it('keeps the guest writing under a new coordinator and old agents', async () => {
  await cluster.upgradeCoordinator()
  for (const { name } of lab.hosts) await cluster.untilNode(name, 'ONLINE')

  await expectGuestUndisturbed()
})

it('drops the tiebreaker, and requires two disks once the agents are upgraded', async () => {
  for (const { name } of lab.hosts) {
    await cluster.stopAgent(name)
    await cluster.untilNode(name, 'OFFLINE')
    await cluster.startAgent(name)
    await cluster.untilNode(name, 'ONLINE')
    await expectGuestUndisturbed()
  }

  await tiebreaker.waitFor('! drbdsetup status root')
  await cluster.untilVolume('root', isRedundant)
  expect(await writer.ok('drbdsetup show root')).toMatch(/quorum-minimum-redundancy\s+2;/)
  await expectGuestUndisturbed()
})

it('then records a sole copy without the peer, and ends with equal replicas', async () => {
  lab.cut(writer.name, peer.name)
  await cluster.untilVolume('root', writesAlone(writer.name))
  await writer.waitFor('drbdsetup status root --verbose | grep -q " suspended:no"')
  await expectGuestUndisturbed()

  lab.heal(writer.name, peer.name)
  await cluster.untilVolume('root', isRedundant)
  await ask('vm stop web --force --wait')

  const sum = 'dd if=$(drbdadm sh-ll-dev root) bs=1M count=16 iflag=direct status=none | md5sum'
  expect(await peer.ok(sum)).toBe(await writer.ok(sum))
})
