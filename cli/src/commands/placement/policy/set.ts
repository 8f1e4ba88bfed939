/** `keelson placement policy set`: replace a placement policy from a YAML file. */

import { resolve } from 'node:path'
import {
  type GuaranteeCheck,
  PlacementPolicy,
  PlacementServiceService,
  SetPolicyResponse,
} from '@keelson/shared/api'
import { usageError } from '../../../errors/index.ts'
import { readDocument } from '../../../files/index.ts'
import { describe, type View } from '../../../output/index.ts'
import { defineVerb, mutationFlags, required, text, wholeNumber } from '../../../verb/index.ts'
import { expandLabelAlias } from '../label.ts'
import { formatLostDomains } from '../verify.ts'
import { describePolicyScope } from './scope.ts'

/** `placement policy set`. */
export const set = defineVerb({
  name: 'set',
  summary: 'replace a placement policy from a YAML file',
  description:
    'The file has the format of "policy show -o yaml". Omitted settings are inherited from the ' +
    'wider scope. Fails if the version in the file is no longer the current one.',
  flags: {
    file: required(text('path', 'YAML or JSON file', { complete: 'file' })),
    replaces: wholeNumber(
      'version',
      'expected current version of the policy (default: the version in the file)',
      [0, Number.MAX_SAFE_INTEGER],
    ),
    ...mutationFlags,
  },
  examples: [
    'placement policy set --file policy.yaml',
    'placement policy set --file policy.yaml --dry-run',
  ],
  async run({ flags, session }) {
    const policy = await readPolicy(flags.file, session.terminal.directory)
    const client = await session.client()
    const response = await client.call(PlacementServiceService.setPolicy, {
      policy,
      expectedVersion: BigInt(flags.replaces ?? policy.version),
      dryRun: flags.dryRun,
    })

    await session.print(outcomeView(response, flags.dryRun))
  },
})

/** The policy of a YAML or JSON file; a usage error for what is none. */
export async function readPolicy(path: string, directory = '.'): Promise<PlacementPolicy> {
  // It reads the whole contract, which other verbs need not wait for.
  const { findFieldProblem, expandEnumNames, resolveUnquoted, unquoted } = await import(
    '@keelson/shared/fields'
  )

  const written = await readDocument(resolve(directory, path), path, unquoted)
  const value = resolveUnquoted('keelson.v1.PlacementPolicy', written)
  if (value === null || typeof value !== 'object' || Array.isArray(value)) {
    throw usageError(`${path} has no policy in it`)
  }

  const problem = findFieldProblem('keelson.v1.PlacementPolicy', value)
  if (problem !== undefined) throw usageError(`${path}: ${problem}`)

  const { guarantees, ...policy } = expandEnumNames('keelson.v1.PlacementPolicy', value) as {
    readonly guarantees?: readonly Record<string, unknown>[] | null
  }

  return PlacementPolicy.fromJSON({ ...policy, guarantees: guarantees?.map(withFullLabel) ?? [] })
}

/** Short names of labels, as `--failure-domain` takes them. */
function withFullLabel(guarantee: Record<string, unknown>): Record<string, unknown> {
  const { failureDomain } = guarantee
  if (typeof failureDomain !== 'string') return guarantee
  return { ...guarantee, failureDomain: expandLabelAlias(failureDomain) }
}

function outcomeView(response: SetPolicyResponse, dryRun: boolean): View {
  const { brokenGuarantees, policy } = response
  return {
    json: SetPolicyResponse.toJSON(response),
    names: policy ? [`policy/${describePolicyScope(policy).replace(' ', '/')}`] : [],
    human({ paint, wide }) {
      const to = describe(paint, wide)
      if (policy) {
        const what = `policy of ${describePolicyScope(policy)}`
        to.line(
          dryRun
            ? `${what} would be version ${policy.version}; nothing was changed`
            : `${what} is version ${policy.version}`,
        )
      }

      to.section('Violated guarantees:', (inner) =>
        inner.table<GuaranteeCheck>(
          [
            { title: 'LOSS OF', cell: formatLostDomains },
            { title: 'WHY', cell: ({ summary }) => summary.slice(summary.indexOf(': ') + 2) },
          ],
          brokenGuarantees,
        ),
      )

      return to.text()
    },
  }
}
