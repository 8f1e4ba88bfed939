/** The approval and order of a drain's moves. The other drain tests are in `testdata/drain.txt`. */
import { expect, it } from 'vitest'
import {
  convergedReport,
  createPopulatedWorld,
  vmSpec,
  volumeDisk,
} from '../../../testing/index.ts'

it.each([
  [true, 'Skipped'],
  [false, 'Running'],
])(
  'a drain replaces a cordoned destination only if the user did not approve the plan (approved: %s, move: %s)',
  (isApproved, phase) => {
    const world = createPopulatedWorld()
    const spec = { sizeBytes: 2 ** 30, storageClass: '', pool: '', replicas: 2, sourceSnapshot: '' }
    world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec: { ...spec, nodes: [] } })

    for (const node of world.state.nodes.sortedIds()) {
      world.run('RecordObserved', node, { node, observed: convergedReport(world.state, node) })
    }

    const { node } = world.state.volumes.get('data')!.status.replicas[0]!
    const request = { node, concurrency: 0 }
    const shown = world.run('DrainNode', node, { ...request, dryRun: true }).drain!
    const approved = isApproved ? { approved: { ...shown, id: 'drain-1' } } : {}
    const operation = world.run('DrainNode', node, { ...request, ...approved }).operation!
    const { toNode } = shown.moves[0]!
    const closed = { node: toNode, schedulable: false, setLabels: {}, removeLabels: [] }
    world.run('UpdateNode', toNode, { ...closed, setTaints: [], removeTaints: [] })
    world.run('AdvanceRebalance', operation, { operation })

    const { moves, plan } = world.state.rebalances.get(operation)!
    expect(moves[0]!.phase).toBe(phase)
    expect(plan.moves[0]!.toNode === toNode).toBe(isApproved)
  },
)

it('moves the replica of a disk after its VM, even if the disk is not attached yet', () => {
  const world = createPopulatedWorld()
  const spec = { sizeBytes: 2 ** 30, storageClass: '', pool: '', replicas: 2, sourceSnapshot: '' }
  world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec: { ...spec, nodes: [] } })

  for (const node of world.state.nodes.sortedIds()) {
    world.run('RecordObserved', node, { node, observed: convergedReport(world.state, node) })
  }

  world.run('CreateVirtualMachine', 'web', {
    name: 'web',
    labels: {},
    tenant: '',
    volumeUids: [],
    spec: vmSpec({ disks: [volumeDisk('data')] }),
  })
  expect(world.state.volumes.get('data')!.status.attachments ?? []).toEqual([])

  const { node } = world.state.virtualMachines.get('web')!.status
  const { moves } = world.run('DrainNode', node, { node, concurrency: 0, dryRun: true }).drain!

  expect(moves).toMatchObject([
    { number: 1, subject: 'vm/web' },
    { subject: 'volume/data', after: [1] },
  ])
})
