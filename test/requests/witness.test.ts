/** Two servers and a witness. */
import { expect, it } from 'vitest'
import { failureTolerance } from '../../coordinator/src/kinds/index.ts'
import { startCluster } from './cluster.ts'
import { EXTERNAL, network, vm } from './examples.ts'

const MEMBERS = ['n0', 'n1', 'n2'].map((server) => ({ address: server, server, isDown: false }))
const PLANE = { coordinators: MEMBERS, voters: MEMBERS }

it('a witness node provides no capacity, and a pair of replicas does not need it', async () => {
  await using cluster = await startCluster({ capabilities: ['machine-watchdog'], nodeCount: 3 })
  const { call, state, wait } = cluster
  const outcomes = (): readonly string[] =>
    Object.values(failureTolerance(state, PLANE)!).map(({ outcome }) => outcome)

  expect(outcomes()).toEqual(['Empty', 'Empty', 'Survives'])
  expect(failureTolerance(state, PLANE)).toBe(failureTolerance(state, PLANE))

  await expect(call('UpdateNode', { name: 'n2', witness: true })).rejects.toThrow('has pool/')

  for (const { meta, spec } of [...state.pools.values()]) {
    if (spec.node === 'n2') await call('DeleteStoragePool', { name: meta.name, node: 'n2' })
  }

  await call('UpdateNode', { name: 'n2', witness: true, schedulable: false })

  const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: 2 } } }]
  await call('CreateVirtualMachine', vm('web', { disks }))
  await wait(15)
  expect(outcomes()).toEqual(['Survives', 'Survives', 'Survives'])
  await call('UpdateNode', { name: 'n2', schedulable: true })
  await wait(25)
  expect([...state.nodeIndex.volumesOn('n2')]).toEqual([])

  await expect(call('MoveVirtualMachine', { name: 'web', toNode: 'n2' })).rejects.toMatchObject({
    reason: 'not-placeable',
  })
  await call('CreateNetwork', network('out', '192.0.2', EXTERNAL))

  for (const name of ['a', 'b', 'c']) {
    await call('CreateRouter', { name, spec: { exit: { network: 'out' } } })
    expect(['n0', 'n1']).toContain(state.table('router').get(name)!.status.exitNode)
  }

  const other = state.virtualMachines.get('web')!.status.node === 'n0' ? 'n1' : 'n0'
  await call('UpdateNode', { name: other, schedulable: false })
  expect(failureTolerance(state, PLANE)!.vms.gaps).toMatchObject([{ reason: 'NoCapacity' }])
})
