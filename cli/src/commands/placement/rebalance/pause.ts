/** `keelson placement rebalance suspend` and `resume`: suspend or continue a running rebalance. */
import {
  PauseRebalanceResponse,
  PlacementServiceService,
  ResumeRebalanceResponse,
} from '@keelson/shared/api'
import { outcomeView, requireResponseField } from '../../../resource/index.ts'
import { defineVerb, mutationFlags, optionalArgument } from '../../../verb/index.ts'

/** `placement rebalance suspend`. */
export const pause = defineVerb({
  name: 'suspend',
  summary: 'pause a rebalance after its running moves finish',
  description: 'A paused rebalance keeps its progress. Use operation cancel to end it.',
  args: {
    operation: optionalArgument('operation name (default: the running rebalance)', 'operation'),
  },
  flags: mutationFlags,
  examples: ['placement rebalance suspend', 'placement rebalance suspend --dry-run'],
  async run({ args: { operation = '' }, flags: { dryRun }, session }) {
    const client = await session.client()
    const { pauseRebalance } = PlacementServiceService
    const response = await client.call(pauseRebalance, { operation, dryRun })
    const { operation: name } = requireResponseField(response.rebalance, 'the rebalance')
    const json = PauseRebalanceResponse.toJSON(response)
    const outcome = dryRun ? 'would pause' : 'pauses once its running moves have finished'
    await session.print(outcomeView(`operation/${name}`, outcome, json))
  },
})

/** `placement rebalance resume`. */
export const resume = defineVerb({
  name: 'resume',
  summary: 'resume a paused rebalance',
  args: {
    operation: optionalArgument('operation name (default: the paused rebalance)', 'operation'),
  },
  flags: mutationFlags,
  examples: ['placement rebalance resume'],
  async run({ args: { operation = '' }, flags: { dryRun }, session }) {
    const client = await session.client()
    const { resumeRebalance } = PlacementServiceService
    const response = await client.call(resumeRebalance, { operation, dryRun })
    const { operation: name } = requireResponseField(response.rebalance, 'the rebalance')
    const json = ResumeRebalanceResponse.toJSON(response)
    await session.print(outcomeView(`operation/${name}`, dryRun ? 'would resume' : 'resumed', json))
  },
})
