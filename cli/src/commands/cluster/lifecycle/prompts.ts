/** The confirmation, progress lines and result that these commands share. */
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../../errors/index.ts'
import { outcomeView } from '../../../resource/index.ts'
import type { StepListener } from '../../../servers/index.ts'
import { type Flag, type Session, toggle } from '../../../verb/index.ts'

/** Skips the question. */
export const yesFlag: Flag<boolean> = toggle('do not ask for confirmation', { short: 'y' })

/** Prints each step on its own line. */
export function reporter({ progress }: Session): StepListener {
  return (server, text) => progress.note(`${server}: ${text}`)
}

/** Whether to carry out the plan. A dry run prints it instead. Raises CANCELLED if declined. */
export async function approve(
  session: Session,
  plan: readonly string[],
  { dryRun, yes = true }: { readonly dryRun: boolean; readonly yes?: boolean },
): Promise<boolean> {
  const text = plan.map((line) => `${line}\n`).join('')
  session.progress.clear()

  if (dryRun) {
    await session.print({ json: { plan }, names: [], human: () => text })
    session.progress.note('Dry run: nothing was changed.')
    return false
  }

  if (yes) return true

  const { ask } = session.terminal
  if (!ask) throw usageError('cannot ask for confirmation without a terminal; pass --yes')
  if (/^y(es)?$/i.test((await ask(`${text}Continue? [y/N] `)).trim())) return true
  throw new KeelsonError('CANCELLED', 'nothing was changed')
}

/** Prints "SUBJECT OUTCOME". */
export function printOutcome(
  session: Session,
  subject: string,
  outcome: string,
  fields: object = {},
): Promise<void> {
  session.progress.clear()
  return session.print(outcomeView(subject, outcome, { subject, outcome, ...fields }))
}
