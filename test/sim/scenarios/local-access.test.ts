/** Under local access, replicas go where writers need them, and no node writes without one. */
import {
  createVirtualMachineCommand,
  updateVirtualMachineCommand,
} from '@keelson/coordinator/kinds'
import { VOLUME_GROUP_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { isAtRest } from '../../../coordinator/src/kinds/common/vm-holds.ts'
import { localAccessFindings } from '../../../coordinator/src/telemetry/findings/local-access.ts'
import { ACTOR, GIB } from '../admin.ts'
import { REMOTE_CLASS } from '../local-access.ts'
import { specOf } from '../machines.ts'
import { checkFailover } from '../overlapping/liveness.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVm,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  statusOf,
} from './steps.ts'

const TWO_DISKS = { hasDataDisk: true }

/** The nodes that have a disk of the volume with every write. */
const disksOf = (scenario: Scenario, volume: string): string[] =>
  completeDisks(scenario, volume).sort()

function findingsOf({ state }: Scenario): string[] {
  return localAccessFindings(state()).flatMap(({ cases, reason }) =>
    cases.map(({ message }) => `${reason}: ${message}`),
  )
}

async function untilIdle({ state, until, wait }: Scenario): Promise<void> {
  // Healing looks every ten seconds.
  for (let count = -1; count !== state().operations.size; await wait(15_000)) {
    await until(() => state().runningOperations().length === 0)
    count = state().operations.size
  }
}

function expectTogether(scenario: Scenario): void {
  expect(disksOf(scenario, 'web-data')).toEqual(disksOf(scenario, 'web-root'))
  expect(disksOf(scenario, 'web-root')).toContain(scenario.guestsOf('web')[0])
  expect(scenario.isWriting('web')).toBe(true)
}

async function addDisk({ admin, complete, state }: Scenario, volume: string) {
  const { meta, spec } = state().virtualMachines.get('web')!
  const disk = { ...spec.disks[0]!, name: volume, source: { type: 'Volume', volume } as const }
  const update = {
    name: 'web',
    setLabels: {},
    removeLabels: [],
    expectedResourceVersion: meta.resourceVersion,
  }

  const changed = { ...update, spec: { ...spec, disks: [...spec.disks, disk] } }
  return complete(
    admin.sendCommand((admission) => updateVirtualMachineCommand(admission, ACTOR, changed)),
  )
}

it('refuses an attach without a replica, also by force or for a live migration', () =>
  runScenario({}, async (scenario) => {
    await scenario.createVolume('v', { replicas: 2 })

    const [first = '', , node = ''] = nodesOf(scenario)
    const refusals = [await scenario.attempt('AttachVolume', { ...ATTACH, node, force: true })]
    await scenario.run('AttachVolume', { ...ATTACH, node: first })
    await scenario.wait(5_000)
    refusals.push(await scenario.attempt('AttachVolume', { ...ATTACH, node, sharedMs: 60_000 }))

    for (const refusal of refusals) expect(refusal?.message).toContain('allows only local access')
    expect(kernelOf(scenario, node)).toBeUndefined()
  }))

describe.each([8, 9] as const)('on DRBD %i', (drbd) => {
  it('moves the replicas of both disks before a live migration to a node without them', () =>
    runScenario({ drbd, nodes: 5 }, async (scenario) => {
      const home = await scenario.createVm('web', 2, [], TWO_DISKS)
      const target = nodesOf(scenario, 'web-root')[2]!
      await untilIdle(scenario)

      await migrateVm(scenario, target)

      expectTogether(scenario)
      expect(disksOf(scenario, 'web-root')).toEqual([home, target].sort())
    }))

  it('takes unreplicated disks along, and then again by DRBD', () =>
    runScenario({ drbd }, async (scenario) => {
      const home = await scenario.createVm('web', 1, [], TWO_DISKS)
      const toNode = nodesOf(scenario, 'web-root')[1]!

      await scenario.run('MoveVirtualMachine', { name: 'web', toNode, withLocalDisks: true })
      await untilIdle(scenario)
      expectTogether(scenario)
      expect(disksOf(scenario, 'web-root')).toEqual([toNode])

      await migrateVm(scenario, home)
      expectTogether(scenario)
      expect(disksOf(scenario, 'web-root')).toEqual([home])
    }))

  it('heals both disks of a VM to one node, so that it survives a second failure', () =>
    runScenario({ drbd, nodes: 6 }, async (scenario) => {
      const { faults, guestsOf, isWriting, run, until } = scenario
      await scenario.createVm('web', 2, [], TWO_DISKS)
      await untilIdle(scenario)

      for (let failure = 0; failure < 2; failure++) {
        const node = guestsOf('web')[0]!
        faults.powerOff(node)
        await until(() => scenario.state().nodes.get(node)?.status.phase === 'Offline')
        await run('ConfirmNodeOff', { node, why: 'test' })
        await until(() => isWriting('web'))
        await scenario.wait(30_000)
        await untilIdle(scenario)
        expectTogether(scenario)
        expect(disksOf(scenario, 'web-root')).toHaveLength(2)
      }
    }))
})

it('takes the copies back if a migration with local disks is cancelled', () =>
  runScenario({}, async (scenario) => {
    const { run, state, until } = scenario
    const home = await scenario.createVm('web', 1, [], TWO_DISKS)

    await run('MoveVirtualMachine', { name: 'web', toNode: '', withLocalDisks: true })
    await until(() => statusOf(scenario, 'web-root').move)

    const { meta } = state().runningOperation('VirtualMachineMove', 'vm/web')!
    await run('CancelOperation', { name: meta.name })
    await untilIdle(scenario)

    expectTogether(scenario)
    expect(disksOf(scenario, 'web-root')).toEqual([home])
  }))

it('copies an unused volume to other nodes through a staging replica', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    await scenario.createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
    await scenario.run('AttachVolume', { ...ATTACH, node: 'n1' })
    await scenario.wait(5_000)
    await scenario.run('DetachVolume', { volume: 'v', node: '' })
    await scenario.wait(5_000)

    await scenario.run('MigrateVolume', { volume: 'v', nodes: ['n3', 'n4'] })
    await untilIdle(scenario)

    expect(disksOf(scenario, 'v')).toEqual(['n3', 'n4'])
    await expectRepaired(scenario)
  }))

it.each([
  ['maintenance', { maintenanceSeconds: 0 }, true],
  ['a drain', {}, false],
])('moves a replica for %s if the other one is on a cordoned node', (_, mode, keepsReplica) =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const home = await scenario.createVm('web', 2, [], TWO_DISKS)
    await untilIdle(scenario)

    const peer = disksOf(scenario, 'web-root').find((node) => node !== home)!
    for (const node of [peer, home]) {
      const options = node === peer ? { maintenanceSeconds: 0 } : mode
      await scenario.run('DrainNode', { node, concurrency: 0, ...options })
    }

    await untilIdle(scenario)

    expectTogether(scenario)
    expect(scenario.guestsOf('web')).not.toContain(home)
    expect(disksOf(scenario, 'web-root').includes(home)).toBe(keepsReplica)
    expect(
      [...scenario.state().operations.values()].filter(({ phase }) => phase !== 'Succeeded'),
    ).toEqual([])
  }),
)

it('lets the other disk follow a replica that an administrator has moved', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const home = await scenario.createVm('web', 2, [], TWO_DISKS)
    await untilIdle(scenario)

    const [fromNode = '', toNode = ''] = nodesOf(scenario, 'web-data').filter((one) => one !== home)
    await scenario.run('UpdateReplicationSettings', { settings: { heal: false } })
    await scenario.run('MoveReplica', { volume: 'web-data', fromNode, toNode, toPool: '' })
    await untilIdle(scenario)
    expect(findingsOf(scenario).join()).toContain(
      `migrate web-root --node ${fromNode} --to ${toNode}`,
    )

    await scenario.run('UpdateReplicationSettings', { settings: { heal: true } })
    await untilIdle(scenario)

    expectTogether(scenario)
    expect([disksOf(scenario, 'web-root'), findingsOf(scenario)]).toEqual([
      [home, toNode].sort(),
      [],
    ])
  }))

it('brings the replicas of a hotplugged volume to the VM and its other disk', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    await scenario.createVolume('web-data', { replicas: 2 })
    await scenario.createVm('web', 2, nodesOf(scenario, 'web-data').slice(2))
    await untilIdle(scenario)

    expect(await addDisk(scenario, 'web-data')).toBeUndefined()
    await untilIdle(scenario)

    expectTogether(scenario)
    expect(statusOf(scenario, 'web-data').writers).toMatchObject([{ stage: 'Attached' }])
  }))

it("refuses to hotplug a volume that cannot get a replica on the VM's node", () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    await scenario.createVm('web', 2, ['n1', 'n2'])
    await scenario.createVolume('v', { replicas: 2, nodes: ['n3', 'n4'] })

    expect((await addDisk(scenario, 'v'))?.message).toContain('only n3, n4 may be used')
  }))

it('brings the volumes of a group onto common nodes', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    for (const name of ['a', 'b']) await scenario.createVolume(name, { replicas: 2 })
    expect(disksOf(scenario, 'a')).not.toEqual(disksOf(scenario, 'b'))

    const change = { setLabels: { [VOLUME_GROUP_LABEL]: 'app' }, removeLabels: [] }
    for (const name of ['a', 'b']) {
      await scenario.run('UpdateLabels', {
        kind: 'volume',
        name,
        ...change,
        expectedResourceVersion: 0,
      })
    }

    await untilIdle(scenario)
    expect(disksOf(scenario, 'a')).toEqual(disksOf(scenario, 'b'))
  }))

/** Runs the VM on a node without a replica, and then takes remote access from its class. */
async function leaveDisklessVm(scenario: Scenario): Promise<string> {
  const [, , node = ''] = await createRemoteVm(scenario)
  await migrateVm(scenario, node)

  const { access: _, ...spec } = scenario.state().classes.get(REMOTE_CLASS)!.spec
  await scenario.run('UpdateClass', { name: REMOTE_CLASS, spec, expectedResourceVersion: 0 })
  return node
}

const migrationsOf = ({ state }: Scenario): string[] =>
  [...state().operations.values()].flatMap(({ kind, phase }) =>
    kind === 'VirtualMachineMove' ? phase : [],
  )

it('live-migrates a diskless VM to a replica under local access', () =>
  runScenario({}, async (scenario) => {
    await leaveDisklessVm(scenario)
    const { startedAt } = scenario.state().virtualMachines.get('web')!.status
    await untilIdle(scenario)

    const [node = ''] = scenario.guestsOf('web')
    expect([kernelOf(scenario, node)?.disk, findingsOf(scenario)]).toEqual(['UpToDate', []])
    expect(migrationsOf(scenario)).toEqual(['Succeeded', 'Succeeded'])
    expect(scenario.state().virtualMachines.get('web')!.status.startedAt).toBe(startedAt)
  }))

it('does not repeat that migration once it has been cancelled', () =>
  runScenario({}, async (scenario) => {
    const { guestsOf, run, state, until, wait } = scenario
    const node = await leaveDisklessVm(scenario)
    const migration = () => state().runningOperation('VirtualMachineMove', 'vm/web')
    await until(() => migration() !== undefined, 5)

    await run('CancelOperation', { name: migration()!.meta.name })
    await wait(120_000)

    expect([guestsOf('web'), migrationsOf(scenario).length]).toEqual([[node], 2])
  }))

it('keeps a diskless VM where it is while healing is off, and names the move', () =>
  runScenario({}, async (scenario) => {
    await scenario.run('UpdateSettings', { values: { 'replication.heal': false } })
    const node = await leaveDisklessVm(scenario)
    await scenario.wait(60_000)
    expect([scenario.guestsOf('web'), scenario.isWriting('web')]).toEqual([[node], true])

    const refusal = await scenario.attempt('AddReplica', { volume: 'web-root', node, pool: '' })
    expect(refusal?.message).toContain('can get a replica once it has detached')

    const [, toNode = ''] = /keelson vm migrate web --to (\S+)/.exec(findingsOf(scenario).join())!
    await migrateVm(scenario, toNode)
    expect([kernelOf(scenario, toNode)?.disk, findingsOf(scenario)]).toEqual(['UpToDate', []])
  }))

it.each([8, 9] as const)('follows the move of its only replica of a disk on DRBD %i', (drbd) =>
  runScenario({ drbd, nodes: 5 }, async (scenario) => {
    const { createVm, guestsOf, run, wait } = scenario
    await createVm('web', 1, undefined, TWO_DISKS)

    // The disks use DRBD after that.
    await run('MoveVirtualMachine', { name: 'web', toNode: '', withLocalDisks: true })
    await untilIdle(scenario)

    const [fromNode = ''] = guestsOf('web')
    await run('MoveReplica', { volume: 'web-data', fromNode, toNode: '', toPool: '' })
    await wait(30_000)

    const { toNode } = statusOf(scenario, 'web-data').move!
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })
    await untilIdle(scenario)
    expect(disksOf(scenario, 'web-data')).toEqual([toNode])
    expectTogether(scenario)
  }),
)

it('brings together the unreplicated disks of a VM whose drain has ended halfway', () =>
  runScenario({}, async (scenario) => {
    const { run, state, until } = scenario
    const fromNode = await scenario.createVm('web', 1, [], TWO_DISKS)
    await run('ShutDownCluster', { force: true })
    await until(() => isAtRest(state(), state().virtualMachines.get('web')!))

    await run('DrainNode', { node: fromNode, concurrency: 0 })
    await until(() => statusOf(scenario, 'web-data').move)
    await run('CancelOperation', { name: statusOf(scenario, 'web-data').move!.operation })
    await run('RestoreNode', { node: fromNode })
    await untilIdle(scenario)
    expect(disksOf(scenario, 'web-data')).not.toEqual(disksOf(scenario, 'web-root'))

    await run('StartCluster', { connectedNodes: state().nodes.sortedIds(), withoutNodes: [] })
    await expectRepaired(scenario)
    expectTogether(scenario)
  }))

it('names the node that a VM waits for after a failover to a replica that has yet to sync', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, state, until, wait } = scenario
    const home = await scenario.createVm('web', 2)
    const [fromNode = '', toNode = ''] = nodesOf(scenario, 'web-root').filter((one) => one !== home)

    faults.cutLink(home, toNode)
    await run('MoveReplica', { volume: 'web-root', fromNode, toNode, toPool: '' })
    await wait(5_000)
    faults.powerOff(home)
    await until(() => state().nodes.get(home)?.status.phase === 'Offline')
    await run('ConfirmNodeOff', { node: home, why: 'test' })
    await wait(30_000)

    expect(state().virtualMachines.get('web')?.status.node).toBe(toNode)
    expect(checkFailover(scenario, home)).toEqual([])
    await expectRepaired(scenario)
  }))

it('promises no restart to a VM that has lost one disk and has the sole copy of the other', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, state, wait } = scenario
    const home = await scenario.createVm('web', 2, [], TWO_DISKS)
    await run('AddReplica', { volume: 'web-data', node: '', pool: '' })
    await untilIdle(scenario)

    faults.cutReplication(home)
    await wait(45_000)

    const { conditions, node } = state().virtualMachines.get('web')!.status
    expect(node).toBe(home)
    expect(JSON.stringify(conditions)).toContain(
      `every write to volume web-root; reconnect ${home}`,
    )
    await expectRepaired(scenario)
  }))

it('keeps the unsynced replica that a VM of a remote class has failed over to on DRBD 8.4', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, faults, run, state, until, wait } = scenario
    const [home = '', fromNode = '', toNode = ''] = await createRemoteVm(scenario)
    faults.cutLink(home, toNode)
    await run('MoveReplica', { volume: 'web-root', fromNode, toNode, toPool: '' })
    await wait(5_000)

    faults.powerOff(fromNode)
    const boot = faults.powerOff(home)
    await until(() => state().nodes.get(home)?.status.phase === 'Offline')
    await run('ConfirmNodeOff', { node: home, why: 'test' })
    await until(() => state().virtualMachines.get('web')?.status.node === toNode)

    boot()
    await wait(3_000)

    const name = statusOf(scenario, 'web-root').move!.operation
    const refusal = await attempt('CancelOperation', { name })
    expect(refusal?.message).toContain('requires the new local replica')
    await expectRepaired(scenario)
  }))

it('ends a migration whose next disk has a move that waits for the VM to leave', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVm, run, state, until } = scenario
    const fromNode = await createVm('web', 2, [], TWO_DISKS)
    await until(() => statusOf(scenario, 'web-data').phase === 'Ready')

    const [, , toNode = '', other = ''] = nodesOf(scenario, 'web-root')
    await run('MoveVirtualMachine', { name: 'web', toNode })
    await until(() => state().runningOperations().length > 1, 1)

    const volume = statusOf(scenario, 'web-root').move ? 'web-data' : 'web-root'
    await run('MoveReplica', { volume, fromNode, toNode: other, toPool: '' })
    await until(() => state().runningOperations().length === 0)
    await expectRepaired(scenario)
  }))

it('refuses moves that would leave a running VM no node with all of its disks', () =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { attempt, createVm, run, until } = scenario
    const fromNode = await createVm('web', 2, [], TWO_DISKS)
    await until(() => statusOf(scenario, 'web-data').phase === 'Ready')

    const [peer = '', ...free] = nodesOf(scenario, 'web-root').filter((node) => node !== fromNode)
    const [toNode = '', other = '', third = ''] = free
    const move = (volume: string, from: string, to: string) => ({
      volume,
      fromNode: from,
      toNode: to,
      toPool: '',
    })

    await run('UpdateSettings', { values: { 'replication.heal': false } })
    await run('MoveReplica', move('web-data', peer, third))
    await until(() => !statusOf(scenario, 'web-data').move)
    await run('MoveReplica', move('web-root', fromNode, toNode))

    const refusal = await attempt('MoveReplica', move('web-data', fromNode, other))
    expect(refusal?.message).toContain(`its disk "web-root" is moving to ${toNode}`)

    await run('MoveReplica', move('web-data', fromNode, toNode))
    await migrateVm(scenario, toNode)
    await expectRepaired(scenario)
  }))

it('names the node with the data when it goes offline while a VM waits on an incomplete replica', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, run, state, until, wait } = scenario
    const home = await createVm('web', 2)
    const [peer = '', toNode = ''] = nodesOf(scenario, 'web-root').filter((one) => one !== home)
    await run('RemoveReplica', { volume: 'web-root', node: peer })
    await until(() => statusOf(scenario, 'web-root').replicas.length === 1)

    faults.cutReplication(toNode)
    await run('MoveReplica', { volume: 'web-root', fromNode: home, toNode, toPool: '' })
    await run('MoveVirtualMachine', { name: 'web', toNode })

    // The end of its guest assigns the VM to the target.
    faults.powerOff(home)()
    await until(() => state().virtualMachines.get('web')!.status.node === toNode)
    await wait(1_000)
    faults.powerOff(home)
    await wait(12_000)

    const { conditions } = state().virtualMachines.get('web')!.status
    expect(conditions.find(({ type }) => type === 'Ready')?.message).toContain(`bring ${home} back`)
  }))

it('brings a replica back to a VM that an unreplicated disk ties to its node', () =>
  runScenario({}, async (scenario) => {
    const { admin, complete, faults, guestsOf, isWriting, until } = scenario
    const spec = specOf(GIB, 2)
    const scratch = specOf(GIB, 1, [], TWO_DISKS).disks[1]!
    const named = { name: 'web', labels: {}, dryRun: false }
    await complete(
      admin.sendCommand((admission) =>
        createVirtualMachineCommand(admission, ACTOR, named, {
          ...spec,
          disks: [...spec.disks, scratch],
        }),
      ),
    )
    await until(() => isWriting('web') && statusOf(scenario, 'web-root').phase === 'Ready')

    const [home = ''] = guestsOf('web')
    const boot = faults.powerOff(home)
    await until(() =>
      statusOf(scenario, 'web-root').replicas.some(({ phase }) => phase === 'Deleting'),
    )
    boot()

    await until(() => isWriting('web'))
    await expectRepaired(scenario)
  }))
