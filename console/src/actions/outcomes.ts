/** Runs an action on many resources and collects each outcome. */
import { ApiCallError } from '@keelson/shared/web'
import type { Named } from '../data/index.ts'
import type { Action, DialogContext, Outcome, Values } from './action.ts'
import { withFieldLabels } from './flag-labels.ts'
import { createRequestLog } from './requests.ts'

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
  context: DialogContext,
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
  context: DialogContext,
): Promise<Outcome<Row>> {
  const requests = createRequestLog(dryRun)
  const refused = { row, isWell: false, commands: [] }
  try {
    const words = await action.run(row, values, { ...context, ...requests })
    return { row, isWell: true, words, lines: requests.effects, commands: requests.commands }
  } catch (error) {
    if (error instanceof ApiCallError && OUTDATED[error.reason]) {
      const words = `${row.meta.name} ${OUTDATED[error.reason]} after this form was opened; open it again`
      return { ...refused, words, lines: [] }
    }

    const fields = action.fieldsOf?.([row]) ?? []
    const details = error instanceof ApiCallError ? error.lines : []
    const words = withFieldLabels(error instanceof Error ? error.message : '', fields)
    return { ...refused, words, lines: details.map((line) => withFieldLabels(line, fields)) }
  }
}
