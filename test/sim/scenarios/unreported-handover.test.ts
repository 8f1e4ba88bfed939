/**
 * The guest of a live migration can resume on the target, write alone and end there, all without a
 * report. The VM must not restart on the source, which lacks those writes.
 */
import { it } from 'vitest'
import { runScenario } from '../scenario.ts'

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

it.each(CASES)(
  "keeps a migration target's writes if the source %s, the target %s, a cancel comes %s, and the %s returns first",
  (sourceFault, targetFault, cancellation, firstBack, seed) =>
    runScenario({ drbd: 8, seed }, async (scenario) => {
      const { attempt, createVm, faults, guestsOf, host, isWriting, run, state, until, wait } =
        scenario

      const repairNode = (node: string) =>
        faults.repair((nodes) => nodes.every((faulty) => faulty === node))

      const source = await createVm('web', 2)
      await run('MoveVirtualMachine', { name: 'web', toNode: '' })

      const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
      const target = state().virtualMachines.get('web')!.status.targetNode

      // With late reports, the last one to arrive shows the guest as Running, not as Migrating.
      if (sourceFault === 'reports late') faults.delayReports(source, 7_000)

      // Neither node reports the handover, and the guest then writes on the target alone.
      await until(() => host(source).vms.guests.size === 0, 1)
      faults.cutControl(source)
      faults.cutControl(target)
      await until(() => guestsOf('web').includes(target), 1)
      faults.cutLink(source, target)

      if (sourceFault === 'loses power') faults.powerOff(source)
      if (sourceFault === 'stays online') repairNode(source)

      await wait(2_000)

      if (targetFault === 'loses the guest') host(target).vms.powerOff()
      else faults.powerOff(target)
      if (targetFault === 'reboots') repairNode(target)

      // The cancellation is refused if the migration has ended by itself.
      if (cancellation !== 'at once') await wait(OFFLINE_MS)
      if (cancellation !== 'never') await attempt('CancelOperation', { name })

      // The replication link returns last. Every wait fails if a guest writes on stale data.
      for (const node of firstBack === 'source' ? [source, target] : [target, source]) {
        repairNode(node)
        await wait(OFFLINE_MS)
      }

      faults.repair()
      await until(() => isWriting('web'))
      await wait(5_000)
    }),
)
