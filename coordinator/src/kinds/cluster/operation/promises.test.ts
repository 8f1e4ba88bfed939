/** The guarantees that every kind of operation gives for the VMs and snapshots that it affects. */
import { EXPENDABLE_LABEL, isHidden, OPERATION_KINDS } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import type { StateView } from '../../../state/index.ts'
import {
  loadCluster,
  type ModelCluster,
  prepareCluster,
  runSteps,
  SCENARIOS,
  type Scenario,
} from '../../../testing/operations/index.ts'
import { volumesToSweep } from '../../backups/backup/sweep.ts'
import { decide, vmRunState } from '../../index.ts'

// The response to a tenant's deletion has an inventory of its own.
const CASES = OPERATION_KINDS.filter((kind) => kind !== 'TenantDelete').flatMap((kind) =>
  SCENARIOS[kind].map((scenario) => ({
    title: [kind, scenario.layout, scenario.variant].filter(Boolean).join(', '),
    scenario,
  })),
)

function storedData({ snapshots, volumes }: StateView): string[] {
  return [...volumes.values(), ...snapshots.values()]
    .filter(({ meta }) => meta.deletionRequestedAt === undefined && !isHidden(meta.name))
    .map(({ meta }) => meta.name)
}

async function withScheduledSnapshot(scenario: Omit<Scenario, 'start'>): Promise<ModelCluster> {
  const prepared = await prepareCluster(scenario)
  await prepared.script('snapshot create hourly --volume v')
  prepared.settle()
  prepared.run('UpdateLabels', 'hourly', {
    kind: 'snapshot',
    name: 'hourly',
    setLabels: { [EXPENDABLE_LABEL]: 'true' },
    removeLabels: [],
    expectedResourceVersion: 0,
  })

  return prepared
}

it.each(CASES)(
  'the operation $title deletes exactly the data that its dry run lists, and never stops or unschedules a VM',
  async ({ scenario }) => {
    const prepared = await withScheduledSnapshot(scenario)
    const running = [...prepared.state.virtualMachines.values()].map(({ meta }) => meta.name)
    const announced = new Set<string>()
    const cluster = loadCluster(prepared.save(), (state, command) => {
      if (command.stamp.actor.startsWith('user/')) {
        const { snapshots = [], volumes = [] } =
          decide(state, { ...command, dryRun: true }).outcome.deletions ?? {}

        for (const name of [...snapshots, ...volumes]) announced.add(name)
      }

      return () => {
        for (const vm of running.map((name) => state.virtualMachines.get(name)!)) {
          expect(vm.status.reserved, command.type).toBeDefined()
          expect(vmRunState(state, vm).intent, command.type).not.toBe('Stop')
        }
      }
    })

    await runSteps(cluster, scenario.start)
    cluster.settle()

    for (const name of volumesToSweep(cluster.state)) {
      cluster.decide({
        type: 'SweepSnapshots',
        name,
        stamp: cluster.stamp(name, 'controller/test'),
      })
    }

    const left = storedData(cluster.state)
    const deleted = storedData(prepared.state).filter((name) => !left.includes(name))
    expect(deleted.sort()).toEqual([...announced].sort())
  },
)

it('draining both nodes of a scheduled snapshot announces no deletion, because it moves', async () => {
  const { run } = await withScheduledSnapshot({})

  expect(run('DrainNode', 'a', { node: 'a', concurrency: 0 }).deletions).toBeUndefined()
  expect(run('DrainNode', 'b', { node: 'b', concurrency: 0 }).deletions).toBeUndefined()
})
