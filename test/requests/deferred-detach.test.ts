/** A disk that its VM has released is detached, even if that is not possible at once. */
import { VirtualMachineSpec } from '@keelson/shared/api'
import { virtualMachineSpecCodec } from '@keelson/shared/codec'
import type { VirtualMachine } from '@keelson/shared/model'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { TestAgent } from './agent.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

let cluster: TestCluster
let agent: TestAgent

const getVm = (): VirtualMachine => cluster.state.virtualMachines.get('web')!
const attachedOn = (volume = 'web-data'): string[] =>
  cluster.state.volumes.get(volume)!.status.attachments?.map(({ node }) => node) ?? []

beforeEach(async () => {
  cluster = await startCluster()
  const spec = { sizeBytes: 2 ** 20, replicas: 2 }
  const disks = ['root', 'data'].map((name) => ({ name, newVolume: { spec } }))
  await cluster.call('CreateVirtualMachine', vm('web', { disks }))
  await cluster.wait(4)
  agent = cluster.agents.find(({ node }) => node === getVm().status.node)!
})

afterEach(async () => {
  await using ended = cluster
  expect(JSON.stringify([...ended.state.volumes.values()])).not.toContain('DetachingFrom')
  expect(ended.problems).toEqual([])
})

function removeDisk(): Promise<object> {
  const { meta, spec } = getVm()
  const changed = virtualMachineSpecCodec.write({ ...spec, disks: spec.disks.slice(0, 1) })
  return cluster.call('UpdateVirtualMachine', {
    name: 'web',
    spec: VirtualMachineSpec.toJSON(changed),
    expectedResourceVersion: meta.resourceVersion,
  })
}

async function setRunPolicy(policy: 'HALTED' | 'ALWAYS'): Promise<void> {
  await cluster.call('UpdateVirtualMachine', { name: 'web', runPolicy: `RUN_POLICY_${policy}` })
  await cluster.wait(3)
}

async function duringSnapshot(action: () => Promise<unknown>): Promise<void> {
  agent.setPools({ isSlow: true })
  await cluster.call('CreateSnapshot', { name: 'monday', volume: 'web-data' })
  await action()
  await cluster.wait(6)
  expect(attachedOn()).toEqual([agent.node])
  await cluster.restart(await cluster.records())
  agent.setPools({ isSlow: false })
  await cluster.connect()
  await cluster.wait(6)
  expect(cluster.state.snapshots.get('monday')?.status.phase).toBe('Ready')
}

it.each([
  ['the VM stopped', () => setRunPolicy('HALTED')],
  ['it was removed', removeDisk],
])('detaches a disk after a snapshot during which %s', async (_, action) => {
  await duringSnapshot(action)
  expect(attachedOn()).toEqual([])
})

it.each([
  ['the VM has started again', () => setRunPolicy('ALWAYS')],
  [
    'a user has attached it',
    () => cluster.call('AttachVolume', { volume: 'web-data', node: agent.node }),
  ],
])('keeps the attachment if %s', async (_, action) => {
  const { attachments } = cluster.state.volumes.get('web-data')!.status
  await duringSnapshot(async () => {
    await setRunPolicy('HALTED')
    await action()
  })
  expect(cluster.state.volumes.get('web-data')!.status.attachments).toEqual(attachments)
})

it('detaches a disk after an outage during which it was removed, and its VM could not be deleted', async () => {
  agent.disconnect()
  await cluster.wait(20)
  await expect(
    cluster.call('DeleteVirtualMachine', { name: 'web', force: true, keepVolumes: true }),
  ).rejects.toThrow(`may still run on ${agent.node}`)
  await removeDisk()
  await cluster.wait(6)
  expect(attachedOn()).toEqual([agent.node])
  await cluster.connect([agent])
  await cluster.wait(6)
  expect(attachedOn()).toEqual([])
})

it('detaches a disk from both nodes after a migration during which it was removed', async () => {
  await cluster.submit('MoveVirtualMachine', { name: 'web' })
  const { targetNode } = getVm().status
  const target = cluster.agents.find(({ node }) => node === targetNode)!
  const { report } = target
  target.report = async () => false
  await cluster.clock.advance(500)
  await removeDisk()
  await cluster.wait(5)
  expect(attachedOn()).toEqual([agent.node, targetNode])
  target.report = report
  await cluster.wait(8)
  expect([attachedOn(), attachedOn('web-root')]).toEqual([[], [targetNode]])
})
