/** Moves of replicas that a VM requires locally. Other cases are in `testdata/volume-move.txt`. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Attachment } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import {
  convergedReport,
  createPopulatedWorld,
  vmSpec,
  volumeDisk,
  type World,
} from '../../../testing/index.ts'

const GIB = 2 ** 30

/** Volume "data" on n0 and n1, and VM "web" on `node`, which requires a local replica. */
function createWorld(node: string): World {
  const world = createPopulatedWorld()
  const spec = { sizeBytes: GIB, storageClass: '', pool: '', replicas: 2, nodes: ['n0', 'n1'] }
  world.run('CreateVolume', 'data', {
    name: 'data',
    labels: {},
    spec: { ...spec, sourceSnapshot: '' },
  })

  const volume = world.state.volumes.get('data')!
  const free = { ...volume, spec: { ...volume.spec, nodes: [] } }
  world.state.apply([{ kind: 'volume', id: 'data', value: free }], world.state.revision + 1)
  report(world, 'n0', 'n1')

  const disks = [volumeDisk('data')]
  const vm = vmSpec({ disks, volumeLocality: 'Required' })
  world.run('CreateVirtualMachine', 'web', {
    name: 'web',
    labels: {},
    tenant: '',
    volumeUids: [],
    spec: { ...vm, rules: { ...vm.rules, nodes: [node] } },
  })

  const web = world.state.virtualMachines.get('web')!
  const roaming = { ...web, spec: vm }
  world.state.apply(
    [{ kind: 'virtualMachine', id: 'web', value: roaming }],
    world.state.revision + 1,
  )

  return world
}

function report(world: World, ...nodes: readonly string[]): void {
  for (const node of nodes) {
    world.run('RecordObserved', node, { node, observed: convergedReport(world.state, node) })
  }
}

function move(world: World, fromNode: string): string {
  const fields = { volume: 'data', fromNode, toNode: 'n2', toPool: '' }
  return world.run('MoveReplica', 'data', fields).operation!
}

function places(world: World): string[] {
  const { replicas } = world.state.volumes.get('data')!.status
  return replicas.map(({ node, phase }) => `${node} ${phase}`).sort()
}

describe('a replica move for a VM that requires a local replica', () => {
  it("is refused for the replica on the VM's node, but allowed for another replica", () => {
    const world = createWorld('n0')
    expect(() => move(world, 'n0')).toThrow('is used by VM "web" on n0')
    move(world, 'n1')
    report(world, 'n2', 'n0', 'n2', 'n1')
    expect(places(world)).toEqual(['n0 Ready', 'n2 Ready'])
  })

  it('fails and deletes its target if the VM migrates to the source node meanwhile', () => {
    const world = createWorld('n0')
    const operation = move(world, 'n1')
    world.run('MoveVirtualMachine', 'web', { name: 'web', toNode: 'n1' })
    report(world, 'n2')
    expect(places(world)).toEqual(['n0 Ready', 'n1 Ready', 'n2 Deleting'])
    expect(world.state.operations.get(operation)).toMatchObject({
      phase: 'Failed',
      message: 'VM "web" now runs on n1 and requires the local replica',
    })
    report(world, 'n0', 'n1', 'n2')
    expect(places(world)).toEqual(['n0 Ready', 'n1 Ready'])
  })

  it('cannot be cancelled once the VM runs on the target node', () => {
    const world = createWorld('n0')
    const operation = move(world, 'n1')
    world.run('SetNodePhase', 'n0', { node: 'n0', phase: 'Offline', reason: 'no heartbeat' })
    world.run('RefreshVolumes', 'all', { volumes: ['data'] })
    report(world, 'n2')
    expect(places(world)).toEqual(['n0 Unknown', 'n1 Ready', 'n2 Ready'])

    const web = world.state.virtualMachines.get('web')!
    const there = { ...web, status: { ...web.status, node: 'n2' } }
    world.state.apply(
      [{ kind: 'virtualMachine', id: 'web', value: there }],
      world.state.revision + 1,
    )

    const cancel = () => world.run('CancelOperation', operation, { name: operation })
    expect(cancel).toThrow(KeelsonError)
    expect(cancel).toThrow('VM "web" runs on n2 and requires the new local replica')
  })
})

describe('a move whose target replica cannot be created', () => {
  function failing(world: World, attachments: readonly Attachment[]): void {
    const volume = world.state.volumes.get('data')!
    const value = { ...volume, status: { ...volume.status, attachments } }
    world.state.apply([{ kind: 'volume', id: 'data', value }], world.state.revision + 1)

    const { replicas, ...rest } = convergedReport(world.state, 'n2')
    const failed = replicas.map((one) => ({ ...one, phase: 'Failed' as const, sizeBytes: 0 }))
    world.run('RecordObserved', 'n2', { node: 'n2', observed: { ...rest, replicas: failed } })
  }

  it('keeps the failed target replica while the volume is attached on its node, and deletes it after the detach', () => {
    const world = createWorld('n0')
    const operation = move(world, 'n1')
    failing(world, [{ node: 'n2', attachedAt: 1 }])
    expect(places(world)).toEqual(['n0 Ready', 'n1 Ready', 'n2 Failed'])
    expect(world.state.operations.get(operation)?.phase).toBe('Running')
    failing(world, [])
    failing(world, [])
    expect(places(world)).toEqual(['n0 Ready', 'n1 Ready', 'n2 Deleting'])
    expect(world.state.operations.get(operation)?.phase).toBe('Failed')
  })
})
