import { isDiskful, type PlacementPolicy } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { MAXIMUM_WRITES } from '../../../state/index.ts'
import { createPopulatedWorld, newDisk, vmSpec, type World } from '../../../testing/index.ts'
import { type CommandOf, planVirtualMachines } from '../../index.ts'

const GIB = 2 ** 30

/** Enforces N+1: VMs must survive the loss of any one node. */
const POLICY: PlacementPolicy = {
  scope: 'Cluster',
  name: '',
  version: 0,
  weights: {},
  guarantees: [{ failureDomain: '', losses: 1, mode: 'Enforce' }],
}

function creation(
  world: World,
  name: string,
  spec = vmSpec({ disks: [newDisk(name, 'root', { sizeBytes: GIB, replicas: 2 })] }),
): CommandOf<'CreateVirtualMachine'> {
  const volumeUids = spec.disks.map((disk) => world.stamp(`${name}/${disk.name}`).uid)
  const stamp = world.stamp(name)
  return { type: 'CreateVirtualMachine', stamp, name, labels: {}, spec, volumeUids }
}

describe('batch placement of VMs', () => {
  it('creates each VM and its replicas on the nodes planned for the batch, and gives each VM a failover node under an N+1 policy', () => {
    const world = createPopulatedWorld()
    world.run('SetPolicy', 'policy', { policy: POLICY, expectedVersion: 0 })
    const commands = Array.from({ length: 8 }, (_, index) => creation(world, `m${index}`))
    const plans = planVirtualMachines(world.state, commands)
    for (const [index, command] of commands.entries()) {
      const plan = plans[index]!
      world.decide({ ...command, plan })

      const { node, standbyNode } = world.state.virtualMachines.get(command.name)!.status
      expect([plan.node, plan.standbyNode]).toContain(node)
      expect(standbyNode).not.toBe('')
      expect(standbyNode).not.toBe(node)

      const { replicas } = world.state.volumes.get(`${command.name}-root`)!.status
      const copies = replicas.filter(isDiskful)
      const places = copies.map((replica) => `${replica.node}/${replica.pool}`).sort()
      const planned = plan.volumes[0]!.map((place) => `${place.node}/${place.pool}`).sort()
      expect(places).toEqual(planned)
      expect(replicas.map(({ role }) => role)).toEqual(['Diskful', 'Diskful'])
    }
  })

  it('places a VM on another node if its planned node has filled up', () => {
    const world = createPopulatedWorld()
    const spec = vmSpec({ compute: { ...vmSpec().compute, memoryBytes: 5 * GIB } })
    const command = creation(world, 'late', spec)
    const [plan] = planVirtualMachines(world.state, [command])
    const rules = { ...spec.rules, nodes: [plan!.node] }
    world.decide(creation(world, 'early', { ...spec, rules }))
    world.decide({ ...command, plan: plan! })
    expect(world.state.virtualMachines.get('early')?.status.node).toBe(plan!.node)
    expect(world.state.virtualMachines.get('late')?.status.node).not.toBe(plan!.node)
  })
})

describe('a VM with eight disks of four replicas each', () => {
  it('is created in a single transaction and deleted in a single transaction, each within the limit on writes', () => {
    const world = createPopulatedWorld()
    const disks = Array.from({ length: 8 }, (_, index) =>
      newDisk('web', `d${index}`, { sizeBytes: GIB / 8, replicas: 4 }),
    )

    const made = world.decide(creation(world, 'web', vmSpec({ disks })))

    // One record and one event for each volume and the VM, plus each node's desired state.
    expect(made.writes.length).toBe(9 + 9 + 4)

    const stamp = world.stamp('web')
    const fields = { name: 'web', keepVolumes: false }
    const gone = world.decide({ type: 'DeleteVirtualMachine', stamp, ...fields })

    // A former name is recorded only if the transaction has room for it.
    expect(gone.writes.filter(({ kind }) => kind !== 'formerName').length).toBe(9 + 9 + 4)

    // One transaction is still enough if each volume has eight replicas on separate nodes, a
    // diskless client, and a moving replica whose operation ends with an event.
    expect(9 + 9 + 8 * (8 + 1 + 1) + 2 * 8).toBeLessThanOrEqual(MAXIMUM_WRITES)
  })
})
