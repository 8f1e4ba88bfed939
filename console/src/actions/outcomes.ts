/** Runs an action on many resources and collects each outcome. */
import { ApiCallError } from '@keelson/shared/web'
import type { Named } from '../data/index.ts'
import type { Action, Outcome, RunContext, Values } from './action.ts'

/** Calls under way at a time. */
const ABREAST = 4

/** What has become of a resource, by the reason of a failed precondition. */
const OUTDATED: Readonly<Record<string, string>> = {
  'generation-mismatch': 'was changed',
  'uid-mismatch': 'was replaced',
}

/** Runs an action for each row; nothing that is refused keeps others from being done. */
export async function runAll<Row extends Named>(
  action: Action<Row>,
  rows: readonly Row[],
  values: Values,
  dryRun: boolean,
  context: RunContext,
): Promise<readonly Outcome<Row>[]> {
  const outcomes: Outcome<Row>[] = []
  const queue = rows.entries()

  const work = async () => {
    for (const [index, row] of queue) {
      if (dryRun && context.signal.aborted) return

      outcomes[index] = await outcomeOf(action, row, values, dryRun, context)
    }
  }

  await Promise.all(Array.from({ length: ABREAST }, work))
  return outcomes
}

async function outcomeOf<Row extends Named>(
  action: Action<Row>,
  row: Row,
  values: Values,
  dryRun: boolean,
  context: RunContext,
): Promise<Outcome<Row>> {
  try {
    return { row, isWell: true, words: await action.run(row, values, dryRun, context), lines: [] }
  } catch (error) {
    if (error instanceof ApiCallError && OUTDATED[error.reason]) {
      const words = `${row.meta.name} ${OUTDATED[error.reason]} after this form was opened; open it again`
      return { row, isWell: false, words, lines: [] }
    }

    const lines = error instanceof ApiCallError ? error.lines : []
    return { row, isWell: false, words: error instanceof Error ? error.message : '', lines }
  }
}
