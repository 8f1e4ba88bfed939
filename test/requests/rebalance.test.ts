/** Planned rebalances, carried out while VMs run and other controllers act on the same volumes. */
import type { MoveStatus, RebalancePlan } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

const EMPTY_NODES = ['n3', 'n4', 'n5', 'n6', 'n7', 'n8']
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
const VOLUME = { spec: { sizeBytes: 2 ** 30, replicas: 2 } }

/** Creates objects on a third of the nodes, and plans to spread them. */
async function planFor(
  { call }: TestCluster,
  create: (name: string) => Promise<unknown>,
): Promise<RebalancePlan> {
  for (const name of EMPTY_NODES) await call('UpdateNode', { name, schedulable: false })
  for (const name of NAMES) await create(name)
  for (const name of EMPTY_NODES) await call('UpdateNode', { name, schedulable: true })
  return ((await call('PlanRebalance', {})) as { plan: RebalancePlan }).plan
}

/** Applies a plan, and returns the moves that were not made. */
async function apply(cluster: TestCluster, plan: RebalancePlan): Promise<MoveStatus[]> {
  await cluster.call('ApplyRebalance', { planId: plan.id })
  await cluster.wait(30)
  const { moves } = [...cluster.state.rebalances.values()][0]!
  return moves.filter(({ phase }) => phase !== 'Done')
}

it("a rebalance migrates a running VM before it moves the replica on the VM's node", async () => {
  await using cluster = await startCluster({ nodeCount: 9 })
  const disks = [{ name: 'root', newVolume: VOLUME }]
  const plan = await planFor(cluster, (name) =>
    cluster.call('CreateVirtualMachine', vm(name, { disks })),
  )

  expect(plan.moves.length).toBeGreaterThan(4)
  expect(await apply(cluster, plan)).toEqual([])
})

it("a rebalance skips a later move of its plan if the volume has been attached on that move's source node", async () => {
  await using cluster = await startCluster({ nodeCount: 9 })
  const plan = await planFor(cluster, (name) => cluster.call('CreateVolume', { name, ...VOLUME }))
  const { fromNode, number, subject } = plan.moves.findLast(({ after }) => after.length > 0)!
  await cluster.call('AttachVolume', { volume: subject.split('/')[1], node: fromNode })
  expect(await apply(cluster, plan)).toMatchObject([
    { number, phase: 'Skipped', message: expect.stringContaining(`is attached on ${fromNode}`) },
  ])
})
