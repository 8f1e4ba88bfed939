/**
 * The guest of a live migration can resume on the target, lose its peers and end there, all without
 * a report. The VM must run again, and only on data that has the target's writes.
 */
import { describe, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import { createRemoteVm } from './steps.ts'

const SOURCE_FAULTS = ['stays online', 'goes silent', 'reports late', 'loses power'] as const
const TARGET_FAULTS = ['reboots', 'loses power', 'loses the guest'] as const
const CANCELLATIONS = ['at once', 'late', 'never'] as const
const NODES = ['source', 'target'] as const

const FAULTS = SOURCE_FAULTS.flatMap((sourceFault) =>
  TARGET_FAULTS.flatMap((targetFault) =>
    CANCELLATIONS.flatMap((cancellation) =>
      NODES.map((firstBack) => [sourceFault, targetFault, cancellation, firstBack] as const),
    ),
  ),
)

/** The order of a returning node's reports depends on the seed, so each case has its own. */
const CASES = FAULTS.map((faults, index) => [...faults, index + 1] as const)

/** Long enough for a silent node to be marked Offline. */
const OFFLINE_MS = 20_000

/** Starts the VM on a volume with two replicas, and returns the migration's source and target. */
type Layout = (scenario: Scenario) => Promise<readonly [source: string, target: string]>

const betweenReplicas: Layout = async ({ createVm }) => {
  const source = await createVm('web', 2, ['n1', 'n2'])
  return [source, source === 'n1' ? 'n2' : 'n1']
}

const fromDisklessNode: Layout = async (scenario) => {
  await createRemoteVm(scenario, ['n1', 'n2'])

  // DRBD can promote a new client before it reaches the source, which fails the move.
  for (let tries = 0; tries < 3 && !scenario.guestsOf('web').includes('n3'); tries++) {
    await scenario.run('MoveVirtualMachine', { name: 'web', toNode: 'n3' })
    await scenario.until(() => scenario.state().runningOperations().length === 0)
    await scenario.wait(5_000)
  }

  return ['n3', 'n1']
}

describe.each([
  ['a node with a replica', 8, betweenReplicas],
  ['a diskless node', 9, fromDisklessNode],
] as const)('a migration from %s', (_, drbd, startVm) => {
  it.each(CASES)(
    "keeps the target's writes if the source %s, the target %s, a cancel comes %s, and the %s returns first",
    (sourceFault, targetFault, cancellation, firstBack, seed) =>
      runScenario({ drbd, seed }, async (scenario) => {
        const { attempt, faults, guestsOf, host, isWriting, run, state, until, wait } = scenario

        const repairNode = (node: string) =>
          faults.repair((nodes) => nodes.every((faulty) => faulty === node))

        const [source, target] = await startVm(scenario)
        await run('MoveVirtualMachine', { name: 'web', toNode: target })

        const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta

        // With late reports, the last one to arrive shows the guest as Running, not as Migrating.
        if (sourceFault === 'reports late') faults.delayReports(source, 7_000)

        // Neither node reports the handover, and the target then loses its peers.
        await until(() => host(source).vms.guests.size === 0, 1)
        faults.cutControl(source)
        faults.cutControl(target)
        await until(() => guestsOf('web').includes(target), 1)
        faults.cutReplication(target)

        if (sourceFault === 'loses power') faults.powerOff(source)
        if (sourceFault === 'stays online') repairNode(source)

        await wait(2_000)

        if (targetFault === 'loses the guest') host(target).vms.powerOff()
        else faults.powerOff(target)
        if (targetFault === 'reboots') repairNode(target)

        // The cancellation is refused if the migration has ended by itself.
        if (cancellation !== 'at once') await wait(OFFLINE_MS)
        if (cancellation !== 'never') await attempt('CancelOperation', { name })

        // The replication links return last. Every wait fails if a guest writes on stale data.
        for (const node of firstBack === 'source' ? [source, target] : [target, source]) {
          repairNode(node)
          await wait(OFFLINE_MS)
        }

        faults.repair()
        await until(() => isWriting('web'))
        await wait(5_000)
      }),
  )
})
