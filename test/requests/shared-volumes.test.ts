/** VMs that share a replicated read-only volume stay on the node that has it attached. */
import { inspect } from 'node:util'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const disks = [{ name: 'cd', volume: 'iso', readOnly: true }]
const REASON = /VMs that share volume "iso" must all run on/

let cluster: TestCluster

const nodeOf = (name: string): string => cluster.state.virtualMachines.get(name)!.status.node
const attachments = (): unknown => cluster.state.volumes.get('iso')!.status.attachments
const elsewhere = (): object => ({ excludedNodes: [nodeOf('one')] })
const refusal = (method: string, request: object): Promise<string> =>
  cluster.call(method, request).then(
    () => 'accepted',
    ({ details, message }) => [message, ...details].join('\n'),
  )

beforeEach(async () => {
  cluster = await startCluster()
  await cluster.call('CreateVolume', { name: 'iso', spec: { sizeBytes: 2 ** 20, replicas: 3 } })
  for (const name of ['one', 'two']) await cluster.call('CreateVirtualMachine', vm(name, { disks }))
  await cluster.wait(4)
})
afterEach(() => cluster[Symbol.asyncDispose]())

it('refuses a create, migration or hotplug that would separate VMs sharing a volume', async () => {
  expect(nodeOf('two')).toBe(nodeOf('one'))
  const apart = vm('three', { disks, rules: elsewhere() })
  expect(await refusal('CreateVirtualMachine', apart)).toMatch(REASON)
  expect(await refusal('MoveVirtualMachine', { name: 'two', allowRestart: true })).toMatch(REASON)
  await cluster.call('CreateVirtualMachine', vm('three', { rules: elsewhere() }))

  const expectedResourceVersion = cluster.state.virtualMachines.get('three')!.meta.resourceVersion
  expect(await refusal('UpdateVirtualMachine', { ...apart, expectedResourceVersion })).toMatch(
    REASON,
  )
})

it('keeps a shared volume attached until the last VM that uses it has stopped', async () => {
  for (const [name, expected] of [
    ['one', attachments()],
    ['two', undefined],
  ]) {
    expect(attachments()).toHaveLength(1)
    await cluster.call('UpdateVirtualMachine', { name, runPolicy: 'RUN_POLICY_HALTED' })
    await cluster.wait(4)
    expect(attachments()).toEqual(expected)
  }
})

it('under an enforced failover guarantee, a VM with a shared volume can restart, but is reported as unable to fail over', async () => {
  const guarantees = [{ failureDomain: '', losses: 1, mode: 'GUARANTEE_MODE_ENFORCE' }]
  await cluster.call('SetPolicy', { policy: { scope: 'POLICY_SCOPE_CLUSTER', guarantees } })

  for (const runPolicy of ['RUN_POLICY_HALTED', 'RUN_POLICY_ALWAYS']) {
    await cluster.call('UpdateVirtualMachine', { name: 'two', runPolicy })
    await cluster.wait(4)
  }

  expect(nodeOf('two')).toBe(nodeOf('one'))

  const verdict = await cluster.call('VerifyGuarantees', {})
  expect(inspect(verdict, { depth: null })).toMatch(REASON)
})

it('fails VMs that share a volume over to the same node', async () => {
  const node = nodeOf('one')
  cluster.agents.find((agent) => agent.node === node)!.disconnect()

  for (const agent of cluster.agents) {
    if (agent.node !== node) agent.setReplication([node], true)
  }

  await cluster.wait(40)
  await cluster.call('ConfirmNodeOff', { name: node, reason: 'unplugged' })
  await cluster.wait(10)
  expect(nodeOf('one')).not.toBe(node)
  expect(nodeOf('two')).toBe(nodeOf('one'))
  expect(attachments()).toMatchObject([{ node: nodeOf('one') }])
})
