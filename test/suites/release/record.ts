/** Turns the outcome of a suite into its record. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Outcome } from '../run-part.ts'
import type { Section } from './declarations.ts'
import { type RunRecord, resultOf } from './results.ts'

/** Also reads the versions of the real parts that the suite declares. */
export async function createRecord(
  outcome: Outcome,
  commit: string,
  sections: readonly Section[],
): Promise<RunRecord> {
  const { failed, name, passed, skipped, wallMs } = outcome

  // If no test passed, the parts may be missing, and asking for them would start their build.
  const parts = passed > 0 ? declaredParts(sections, name) : []
  const versions: Record<string, string> = {}
  for (const part of parts) {
    versions[part] = await readVersion(part)
  }

  return {
    suite: name,
    result: resultOf(outcome),
    commit,
    endedAt: new Date().toISOString(),
    durationSeconds: Math.round(wallMs / 1000),
    passed,
    failed,
    skipped,
    versions,
  }
}

function declaredParts(sections: readonly Section[], suite: string): string[] {
  return sections.flatMap(({ declarations, prefix }) =>
    declarations
      .filter(({ suites }) => suites.some((name) => prefix + name === suite))
      .flatMap(({ versions }) => versions),
  )
}

/** A version that cannot be read does not discard a run, which may have taken an hour. */
async function readVersion(part: string): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)(`${import.meta.dirname}/version`, [part])
    return stdout.trim()
  } catch (error) {
    process.stderr.write(`warning: cannot read the version of ${part}: ${error}\n`)
    return 'unknown'
  }
}
