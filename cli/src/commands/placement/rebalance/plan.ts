/** `keelson placement rebalance plan`: plan a rebalance and show its moves and their cost. */
import { RebalancePlan } from '@keelson/shared/api'
import { defineVerb } from '../../../verb/index.ts'
import { planFlags, requestRebalancePlan } from './planning.ts'
import { planView } from './view.ts'

/** `placement rebalance plan`. */
export const plan = defineVerb({
  name: 'plan',
  summary: 'plan a rebalance and show its moves and their cost',
  description:
    'Moves are ordered so that no step violates a rule and the most useful come first. A plan ' +
    'expires after 15 minutes.',
  flags: planFlags,
  examples: [
    'placement rebalance plan',
    'placement rebalance plan --objective capacity --budget 200GiB --max-moves 20',
  ],
  async run({ flags, session }) {
    const found = await requestRebalancePlan(session, flags)
    await session.print(planView(found, { plan: RebalancePlan.toJSON(found) }))
  },
})
