/** Defines the table columns of audit log entries. */
import { type AuditEntry, auditOutcomeToJSON } from '@keelson/shared/api'
import { type Column, enumLabel, timestamp } from '../../output/index.ts'

/** The columns of `audit list`. */
export const auditColumns: readonly Column<AuditEntry>[] = [
  { title: 'TIME', cell: ({ time }) => timestamp(time) },
  { title: 'SEQUENCE', cell: ({ sequence }) => String(sequence), wide: true },
  { title: 'ACTOR', cell: ({ actor }) => actor },
  { title: 'ROLE', cell: ({ role }) => role, wide: true },
  { title: 'TOKEN', cell: ({ tokenId }) => tokenId, wide: true },
  { title: 'TENANT', cell: ({ tenant }) => tenant },
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'METHOD', cell: ({ method }) => method },
  { title: 'TARGET', cell: ({ target }) => target },
  { title: 'OUTCOME', cell: outcomeText },
  { title: 'CODE', cell: ({ code }) => code, wide: true },
  { title: 'PARAMETERS', cell: ({ parameters }) => parameters, wide: true },
]

function outcomeText({ count, outcome }: AuditEntry): string {
  const text = enumLabel(auditOutcomeToJSON(outcome), 'AUDIT_OUTCOME_')
  return count === undefined ? text : `${text} (×${count})`
}

/** "audit/17". */
export function entryName({ sequence }: AuditEntry): string {
  return `audit/${sequence}`
}
