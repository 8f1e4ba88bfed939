/** Prints findings as a list, because an effect can be too long for a table cell. */
import { type Finding, Urgency } from '@keelson/shared/api'
import type { Description } from '../../output/index.ts'

const INDENT = '      '

/** Prints each finding with its effect, the findings that it causes, and its command. */
export function describeFindings(findings: readonly Finding[], to: Description): void {
  for (const { causedBy, command, effect, reason, summary, urgency } of findings) {
    if (causedBy !== undefined) continue

    const isUrgent = urgency === Urgency.URGENCY_NOW
    const when = isUrgent ? 'now' : 'soon'
    to.line(when.padEnd(INDENT.length) + summary, isUrgent ? 'bad' : 'warning')

    const consequences = findings.filter((one) => one.causedBy === reason)
    const details = [effect, ...consequences.map((one) => one.summary), command && `$ ${command}`]
    for (const detail of details) {
      if (detail !== '') to.line(INDENT + detail)
    }
  }
}
