/** `keelson placement rebalance show`: show a rebalance's progress and why moves are waiting. */
import { GetRebalanceResponse, PlacementServiceService } from '@keelson/shared/api'
import { requireResponseField } from '../../../resource/index.ts'
import { defineVerb, optionalArgument } from '../../../verb/index.ts'
import { rebalanceView } from './view.ts'

/** `placement rebalance show`. */
export const show = defineVerb({
  name: 'show',
  summary: "show a rebalance's progress and why moves are waiting",
  args: {
    operation: optionalArgument('operation name (default: the latest rebalance)', 'operation'),
  },
  examples: ['placement rebalance show', 'placement rebalance show op-0f9d5c1e-2a6b -o json'],
  async run({ args: { operation = '' }, session }) {
    const client = await session.client()
    const response = await client.call(PlacementServiceService.getRebalance, { operation })
    const rebalance = requireResponseField(response.rebalance, 'the rebalance')
    await session.print(rebalanceView(rebalance, GetRebalanceResponse.toJSON(response)))
  },
})
