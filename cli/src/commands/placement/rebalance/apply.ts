/** `keelson placement rebalance apply`: run a saved rebalance plan, or plan and run in one step. */
import {
  ApplyRebalanceResponse,
  PlacementServiceService,
  type RebalanceLimits,
  RebalancePlan,
} from '@keelson/shared/api'
import { usageError } from '../../../errors/index.ts'
import { requireResponseField } from '../../../resource/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArgument,
  type Session,
  sizeBytes,
  waitFlags,
  wholeNumber,
} from '../../../verb/index.ts'
import { waitForOperation } from '../../operation/index.ts'
import { planFlags, type RebalanceFlagValues, requestRebalancePlan } from './planning.ts'
import { planView, rebalanceView } from './view.ts'

/** `placement rebalance apply`. */
export const apply = defineVerb({
  name: 'apply',
  summary: 'run a saved rebalance plan, or plan and run in one step',
  description:
    'Each move is checked again before it starts, and skipped if it would now violate a rule ' +
    'or bring no benefit. Cancelling the operation lets running moves finish. Limits default ' +
    "to the cluster's placement policy.",
  args: { plan: optionalArgument('plan ID (default: create a plan from the flags)') },
  flags: {
    ...planFlags,
    movesPerNode: wholeNumber('count', 'maximum concurrent moves per node', [1, 64]),
    movesPerDomain: wholeNumber('count', 'maximum concurrent moves per rack', [1, 1024]),
    bandwidth: sizeBytes('bandwidth limit in bytes per second, such as 100MiB', 'rate'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'placement rebalance apply plan-0f9d5c1e',
    'placement rebalance apply --objective spread --budget 200GiB --bandwidth 200MiB --no-wait',
  ],
  async run({ args, flags, session }) {
    const planId = args.plan ?? (await planAndShow(session, flags))
    if (planId === undefined) return

    if (
      args.plan !== undefined &&
      (flags.objective ?? flags.budget ?? flags.maxMoves) !== undefined
    ) {
      throw usageError(
        'the objective, budget and moves of a saved plan cannot be changed; omit these flags or the plan ID',
      )
    }

    const client = await session.client()
    const response = await client.call(PlacementServiceService.applyRebalance, {
      planId,
      limits: limitsOf(flags),
      dryRun: flags.dryRun,
    })

    let rebalance = requireResponseField(response.rebalance, 'the rebalance')
    if (!flags.dryRun && flags.wait) {
      const { operation } = rebalance
      await waitForOperation(session, operation)
      const after = await client.call(PlacementServiceService.getRebalance, { operation })
      rebalance = requireResponseField(after.rebalance, `rebalance "${operation}"`)
    }

    await session.print(rebalanceView(rebalance, ApplyRebalanceResponse.toJSON({ rebalance })))
  },
})

/** Id of a plan made and shown now; undefined if it has no moves, which is shown too. */
async function planAndShow(
  session: Session,
  flags: RebalanceFlagValues,
): Promise<string | undefined> {
  const plan = await requestRebalancePlan(session, flags)
  const forPeople = session.format === 'table' || session.format === 'wide'
  const useless = plan.moves.length === 0
  if (forPeople || useless) {
    await session.print(planView(plan, { plan: RebalancePlan.toJSON(plan) }))
  }

  return useless ? undefined : plan.id
}

function limitsOf(flags: {
  readonly movesPerNode: number | undefined
  readonly movesPerDomain: number | undefined
  readonly bandwidth: bigint | undefined
}): RebalanceLimits {
  return {
    movesPerNode: flags.movesPerNode ?? 0,
    movesPerDomain: flags.movesPerDomain ?? 0,
    failureDomain: '',
    bandwidthBytesPerSecond: flags.bandwidth ?? 0n,
    windows: [],
  }
}
