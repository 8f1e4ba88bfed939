/** `keelson placement policy show`: show a placement policy. */
import { PlacementPolicy, PlacementServiceService } from '@keelson/shared/api'
import { requireResponseField } from '../../../resource/index.ts'
import { defineVerb, toggle, wholeNumber } from '../../../verb/index.ts'
import {
  describePolicyScope,
  explainMissingPolicy,
  policyScopeFromFlags,
  policyView,
  scopeFlags,
} from './scope.ts'

/** `placement policy show`. */
export const show = defineVerb({
  name: 'show',
  summary: 'show a placement policy',
  description:
    'The output of -o yaml is valid input for "policy set". For a scope without its own ' +
    'policy, use --effective to see the inherited settings.',
  flags: {
    ...scopeFlags,
    version: wholeNumber('number', 'policy version (default: the latest)', [
      1,
      Number.MAX_SAFE_INTEGER,
    ]),
    effective: toggle('include inherited settings and defaults'),
  },
  examples: [
    'placement policy show',
    'placement policy show --class fast --effective',
    'placement policy show --version 3 -o yaml',
  ],
  async run({ flags, session }) {
    const client = await session.client()
    const whose = policyScopeFromFlags(flags)
    const request = { ...whose, version: BigInt(flags.version ?? 0), effective: flags.effective }
    const response = await client
      .call(PlacementServiceService.getPolicy, request)
      .catch(explainMissingPolicy)

    const policy = requireResponseField(response.policy, `policy of ${describePolicyScope(whose)}`)
    await session.print(policyView(policy, PlacementPolicy.toJSON(policy)))
  },
})
