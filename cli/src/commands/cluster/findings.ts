/** Prints findings as a list, because an effect can be too long for a table cell. */
import { type Finding, Urgency } from '@keelson/shared/api'
import { groupByCause } from '@keelson/shared/model'
import type { Description } from '../../output/index.ts'

const INDENT = '      '
/** Further causes get one line each, so that the list fits on a screen. */
const DETAILED_CAUSES = 3

/** Prints each root cause with its effect, its consequences and its command. */
export function describeFindings(
  findings: readonly Finding[],
  to: Description,
  wide = false,
): void {
  for (const [index, { cause, consequences }] of groupByCause(findings).entries()) {
    const isUrgent = cause.urgency === Urgency.URGENCY_NOW
    const headline = (isUrgent ? 'now' : 'soon').padEnd(INDENT.length) + cause.summary
    const tone = isUrgent ? 'bad' : 'warning'

    if (!wide && index >= DETAILED_CAUSES) {
      to.line(`${headline}: ${cause.command}`, tone)
      continue
    }

    to.line(headline, tone)

    const details = [
      cause.effect,
      ...consequences.flatMap((one) => describeConsequence(one, wide)),
      cause.command && `$ ${cause.command}`,
    ]

    for (const detail of details) {
      if (detail !== '') to.line(INDENT + detail)
    }
  }
}

function describeConsequence({ command, effect, summary }: Finding, wide: boolean): string[] {
  if (wide) return [summary, effect && `  ${effect}`, command && `  $ ${command}`]

  // Most effects repeat the cause, but some name the way out, such as "node confirm-off".
  return effect.includes('keelson ') ? [summary, `  ${effect}`] : [summary]
}
