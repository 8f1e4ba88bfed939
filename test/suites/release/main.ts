/**
 * `main.ts [--only LIST] [--minutes N] [--since COMMIT]` is `make release-check`; see RELEASING.md.
 * It exits with 1 if suites are left, and with 2 if it cannot run.
 */
import { checkPrerequisites, installToolsOf } from '../prepare.ts'
import { loadCatalog } from './catalog.ts'
import { checkRelease } from './check.ts'
import { describeEndedLines, readPinnedLines } from './end-of-life.ts'
import type { Step } from './steps.ts'

try {
  const hasPassed = await checkRelease(process.argv.slice(2), loadCatalog(), prepare)
  process.stdout.write(describeEndedLines(readPinnedLines(), new Date()))
  process.exitCode = hasPassed ? 0 : 1
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`)
  process.exitCode = 2
}

function prepare(steps: readonly Step[], tier: string): void {
  if (tier !== 'test') checkPrerequisites(steps)

  installToolsOf(steps, tier === 'test' ? 'test' : 'integration')
}
