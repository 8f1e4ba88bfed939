/** Steps and questions that several scenarios share. The volume is "v" unless another is named. */
import { createVirtualMachineCommand, createVolumeCommand } from '@keelson/coordinator/kinds'
import type { StorageClassSpec, VolumeStatus } from '@keelson/shared/model'
import { expect } from 'vitest'
import { createClassCommand } from '../../../coordinator/src/kinds/storage/class/fixture.ts'
import { ACTOR, type Admin, GIB, type VolumeLayout } from '../admin.ts'
import { nodesWithAllWrites } from '../copies.ts'
import { specOf } from '../machines.ts'
import { checkRepaired } from '../overlapping/liveness.ts'
import type { Scenario } from '../scenario.ts'

/** The fields of an ordinary attach, apart from its node. */
export const ATTACH = { volume: 'v', sharedMs: 0, force: false }

const REMOTE_CLASS = 'remote'

/** The volume's record. */
export function statusOf({ state }: Scenario, volume: string = 'v'): VolumeStatus {
  return state().volumes.get(volume)!.status
}

/** The nodes of the volume's replicas in their order, followed by the other nodes. */
export function nodesOf(scenario: Scenario, volume?: string): string[] {
  const members = statusOf(scenario, volume).replicas.map(({ node }) => node)
  return [...new Set([...members, ...scenario.state().nodes.sortedIds()])]
}

/** The nodes that the record lists as sole copies. */
export function soleCopiesOf(scenario: Scenario, volume?: string): string[] {
  return (statusOf(scenario, volume).soleCopies ?? []).map(({ node }) => node)
}

/** The nodes whose disks really have every acknowledged write. */
export function completeDisks({ state, world }: Scenario, volume: string = 'v'): string[] {
  return nodesWithAllWrites(world, state().volumes.get(volume)!)
}

/** The node's only DRBD resource, as its kernel has it. */
export function kernelOf({ host }: Scenario, node: string) {
  return host(node).replicated.list()[0]
}

/** Keeps the replicas of offline nodes from being rebuilt. */
export function postponeHealing({ run }: Scenario): Promise<void> {
  return run('UpdateSettings', { values: { 'replication.heal-after': 3_600_000 } })
}

/** Waits for a write that began after this call. Returns the milliseconds that it took. */
export function untilWritten({ until, world }: Scenario): Promise<number> {
  const { count } = world.journal
  return until(() => world.journal.count > count + 1)
}

/** Fails if any write is acknowledged in that time. */
export async function expectNoWrites({ wait, world }: Scenario, durationMs: number): Promise<void> {
  // A write that all disks have stored may still be acknowledged.
  await wait(100)

  const { count } = world.journal
  await wait(durationMs)
  expect(world.journal.count).toBe(count)
}

/** Ends all faults. The replicas must become equal, and the record must name no sole copy. */
export async function expectRepaired(scenario: Scenario): Promise<void> {
  scenario.faults.repair()
  await scenario.wait(5_000)

  for (let seconds = 0; seconds < 120 && checkRepaired(scenario).length > 0; seconds++) {
    await scenario.wait(1_000)
  }

  expect(checkRepaired(scenario).join('\n')).toBe('')
}

/** Cuts a writer off from its peers, and after it has written alone, from the coordinator too. */
export async function isolateWithGrant(scenario: Scenario, writer: string): Promise<void> {
  scenario.faults.cutReplication(writer)
  await untilWritten(scenario)
  scenario.faults.cutControl(writer)
}

/** Creates "v" in a class that allows diskless writers. Returns the nodes as `nodesOf` does. */
export async function createRemoteVolume(
  scenario: Scenario,
  { nodes = [], replicas, sizeBytes = GIB }: VolumeLayout,
): Promise<string[]> {
  const spec = {
    sizeBytes,
    replicas,
    nodes,
    storageClass: REMOTE_CLASS,
    pool: '',
    sourceSnapshot: '',
  }

  await createInRemoteClass(scenario, (admission) =>
    createVolumeCommand(admission, ACTOR, named('v'), spec),
  )

  await scenario.until(() => statusOf(scenario).phase === 'Ready')
  return nodesOf(scenario)
}

/**
 * Starts the VM "web" with two replicas in a class that allows diskless writers. Returns its node,
 * that of the other replica, and then the nodes without one.
 */
export async function createRemoteVm(
  scenario: Scenario,
  nodes?: readonly string[],
): Promise<string[]> {
  const { guestsOf, isWriting, until } = scenario
  const local = specOf(GIB, 2, nodes)
  const disks = local.disks.map((disk) => {
    if (disk.source.type !== 'NewVolume') return disk

    const { newVolume } = disk.source
    const spec = { ...newVolume.spec, storageClass: REMOTE_CLASS }
    return { ...disk, source: { ...disk.source, newVolume: { ...newVolume, spec } } }
  })

  await createInRemoteClass(scenario, (admission) =>
    createVirtualMachineCommand(admission, ACTOR, named('web'), { ...local, disks }),
  )

  await until(() => isWriting('web') && statusOf(scenario, 'web-root').phase === 'Ready')
  return [...new Set([...guestsOf('web'), ...nodesOf(scenario, 'web-root')])]
}

/** Live-migrates "web", and waits until its guest writes there and the source has let go. */
export async function migrateVm(scenario: Scenario, toNode: string): Promise<void> {
  const { guestsOf, isWriting, run, state, until, wait } = scenario
  await run('MoveVirtualMachine', { name: 'web', toNode })
  await until(() => state().runningOperations().length === 0)
  await wait(5_000)
  expect([guestsOf('web'), isWriting('web')]).toEqual([[toNode], true])
}

function named(name: string) {
  return { name, labels: {}, dryRun: false }
}

async function createInRemoteClass(
  { admin, complete }: Scenario,
  create: Parameters<Admin['sendCommand']>[0],
): Promise<void> {
  const spec: StorageClassSpec = {
    replicas: 2,
    pool: '',
    poolKinds: [],
    poolSelector: '',
    failureDomain: '',
    failureDomainMode: 'PreferDifferent',
  }

  const createClass: typeof create = (admission) =>
    createClassCommand(admission, ACTOR, named(REMOTE_CLASS), spec)

  for (const command of [createClass, create]) {
    expect(await complete(admin.sendCommand(command))).toBeUndefined()
  }
}
