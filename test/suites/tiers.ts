/** Runs tiers one after another. */
import type { Part } from './parts.ts'
import type { Outcome } from './run-part.ts'

/** What a run of tiers needs from its surroundings. */
export interface TierRunner {
  run(parts: readonly Part[]): Promise<readonly Outcome[]>
  print(line: string): void
}

/** The outcomes of all tiers up to and including the first one that fails. */
export async function runTiers(parts: readonly Part[], runner: TierRunner): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  for (const [tier, members] of Map.groupBy(parts, (part) => part.tier)) {
    if (outcomes.some(({ failed }) => failed > 0)) {
      runner.print(`make ${tier} did not run, because an earlier tier failed`)
      continue
    }

    runner.print(`make ${tier}: ${members.length} parts`)
    outcomes.push(...(await runner.run(members)))
  }

  return outcomes
}
