/** Steps and questions that several scenarios share. The volume is "v" unless another is named. */

import type { VolumeStatus } from '@keelson/shared/model'
import { expect } from 'vitest'
import type { VolumeLayout } from '../admin.ts'
import { nodesWithAllWrites } from '../copies.ts'
import { REMOTE_CLASS, remoteClassCommand } from '../local-access.ts'
import { checkRepaired } from '../overlapping/liveness.ts'
import type { Scenario } from '../scenario.ts'

/** The fields of an ordinary attach, apart from its node. */
export const ATTACH = { volume: 'v', sharedMs: 0, force: false }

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
  layout: VolumeLayout,
): Promise<string[]> {
  await createRemoteClass(scenario)
  await scenario.createVolume('v', { ...layout, storageClass: REMOTE_CLASS })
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
  await createRemoteClass(scenario)

  const node = await scenario.createVm('web', 2, nodes, { storageClass: REMOTE_CLASS })
  return [...new Set([node, ...nodesOf(scenario, 'web-root')])]
}

/** Live-migrates "web", and waits until its guest writes there and the source has let go. */
export async function migrateVm(scenario: Scenario, toNode: string): Promise<void> {
  const { guestsOf, isWriting, run, state, until, wait } = scenario
  await run('MoveVirtualMachine', { name: 'web', toNode })
  await until(() => state().runningOperations().length === 0)
  await wait(5_000)
  expect([guestsOf('web'), isWriting('web')]).toEqual([[toNode], true])
}

/** Creates the class that allows diskless writers. */
export async function createRemoteClass({ admin, complete }: Scenario): Promise<void> {
  expect(await complete(admin.sendCommand(remoteClassCommand))).toBeUndefined()
}
