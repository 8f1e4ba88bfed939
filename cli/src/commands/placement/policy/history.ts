/**
 * `keelson placement policy list`: list the stored versions of a placement policy, newest first.
 */
import { PlacementPolicy, PlacementServiceService } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { renderTable, timestamp } from '../../../output/index.ts'
import { requireResponseField } from '../../../resource/index.ts'
import { defineVerb } from '../../../verb/index.ts'
import {
  describePolicyScope,
  explainMissingPolicy,
  policyScopeFromFlags,
  scopeFlags,
} from './scope.ts'

/** `placement policy list`. */
export const history = defineVerb({
  name: 'list',
  summary: 'list the stored versions of a placement policy, newest first',
  flags: scopeFlags,
  examples: ['placement policy list', 'placement policy list --class fast'],
  async run({ flags, session }) {
    const client = await session.client()
    const whose = policyScopeFromFlags(flags)

    const get = async (version: bigint) => {
      const request = { ...whose, version, effective: false }
      const response = await client.call(PlacementServiceService.getPolicy, request)
      return requireResponseField(response.policy, `policy of ${describePolicyScope(whose)}`)
    }

    const versions = [await get(0n).catch(explainMissingPolicy)]
    for (let version = versions[0]!.version - 1n; version > 0n; version--) {
      // Versions past the oldest that is kept are gone, which ends the list.
      const older = await ifFound(get(version))
      if (!older) break

      versions.push(older)
    }

    await session.print({
      json: { versions: versions.map((policy) => PlacementPolicy.toJSON(policy)) },
      names: versions.map(
        ({ version }) => `policy/${describePolicyScope(whose).replace(' ', '/')}/${version}`,
      ),
      human: (style) =>
        renderTable(
          [
            { title: 'VERSION', cell: ({ version }) => String(version), right: true },
            { title: 'SET', cell: ({ updatedAt }) => timestamp(updatedAt) },
            {
              title: 'GUARANTEES',
              cell: ({ guarantees }) => String(guarantees.length),
              right: true,
            },
            {
              title: 'WEIGHTS',
              cell: ({ weights }) => String(Object.keys(weights).length),
              right: true,
            },
          ],
          versions,
          style,
        ),
    })
  },
})
