/**
 * `main.ts [--tier NAME]... [--only WORD] [--short]` runs the parts of test tiers, as many at once
 * as there are CPUs. Its last line is "N passed, N failed, N skipped".
 */
import { parseArgs } from 'node:util'
import { PARTS, type Part, TIERS } from './parts.ts'
import { checkPrerequisites, installToolsOf } from './prepare.ts'
import type { Outcome } from './run-part.ts'
import { runParts } from './run-parts.ts'
import { selectParts, shortParts } from './select.ts'
import { describeTime, summarize } from './summary.ts'
import { runTiers } from './tiers.ts'

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    short: { type: 'boolean' },
    tier: { type: 'string', multiple: true, default: [...TIERS] },
  },
})

const startedAt = Date.now()
try {
  const inTiers = PARTS.filter(({ tier }) => values.tier.includes(tier))
  if (inTiers.length === 0) throw new Error(`--tier must be one of ${TIERS.join(', ')}`)

  const eligible = values.short ? shortParts(inTiers) : inTiers
  const parts = selectParts(eligible, values.only)
  if (parts.some(({ tier }) => tier !== 'test')) checkPrerequisites(parts)

  const outcomes = await runTiers(parts, { run: runTier, print })
  process.stdout.write(`\n${summarize(outcomes, Date.now() - startedAt)}\n`)
  process.exitCode = outcomes.every(({ failed }) => failed === 0) ? 0 : 1
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`)
  process.exitCode = 2
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

async function runTier(parts: readonly Part[]): Promise<Outcome[]> {
  const { tier } = parts[0]!
  const tierStartedAt = Date.now()
  installToolsOf(parts, tier)

  const outcomes = await runParts(parts, { print })
  print(`make ${tier} ${describeTime(outcomes, Date.now() - tierStartedAt)}`)
  return outcomes
}
