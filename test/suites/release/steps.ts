/** The steps of a release check, and what `ONLY` selects of them. */
import { matchesGlob } from 'node:path'
import type { Runnable } from '../run-part.ts'
import type { Section } from './declarations.ts'

/** A suite, or a build that suites need. */
export interface Step extends Runnable {
  /** Tiers run one after another, and the steps of a tier side by side. */
  readonly tier: string
  /** A build has no record, and runs whenever a suite needs it. */
  readonly isBuild?: boolean
  readonly isInCi?: boolean
  /** The suite does not start unless these environment variables are set. */
  readonly needsVariables?: readonly string[]
}

/** The steps in starting order, and the declarations of the suites among them. */
export interface Catalog {
  readonly steps: readonly Step[]
  readonly sections: readonly Section[]
}

/** The suites for a comma-separated list of tiers, `ci`, names and globs. Never part of a suite. */
export function selectSuites(steps: readonly Step[], only: string | undefined): Step[] {
  const suites = steps.filter(({ isBuild }) => !isBuild)
  if (only === undefined) return suites

  const words = only.split(',').map((word) => word.trim())
  const unknown = words.find((word) => !suites.some((suite) => matches(suite, word)))
  if (unknown !== undefined) {
    const known = new Set(suites.flatMap(({ name, tier }) => [tier, name]))
    throw new Error(`ONLY: "${unknown}" is not one of: ci, ${[...known].join(', ')}`)
  }

  return suites.filter((suite) => words.some((word) => matches(suite, word)))
}

function matches({ isInCi = false, name, tier }: Step, word: string): boolean {
  return word === 'ci' ? isInCi : word === tier || matchesGlob(name, word)
}

/** The suites and the builds that they need, in starting order. */
export function withBuilds(steps: readonly Step[], suites: readonly Step[]): Step[] {
  const chosen = new Set(suites)

  // The iteration also visits the builds that it adds.
  for (const { after = [] } of chosen) {
    for (const step of steps) {
      if (step.isBuild && after.includes(step.name)) chosen.add(step)
    }
  }

  return steps.filter((step) => chosen.has(step))
}
