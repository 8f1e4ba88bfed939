/** `keelson audit list`: list recent audit entries, oldest first, or follow new ones. */
import {
  AuditOutcome,
  type ListAuditEntriesRequest,
  ListAuditEntriesResponse,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { renderTable } from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import {
  choice,
  defineVerb,
  durationMs,
  text,
  toggle,
  valueFlag,
  wholeNumber,
} from '../../verb/index.ts'
import { auditColumns, entryName } from './columns.ts'
import { followEntries, readPage, warnOfGap } from './read.ts'

const OUTCOMES = {
  succeeded: AuditOutcome.AUDIT_OUTCOME_SUCCEEDED,
  denied: AuditOutcome.AUDIT_OUTCOME_DENIED,
  failed: AuditOutcome.AUDIT_OUTCOME_FAILED,
} as const

function parseSequence(value: string): bigint {
  if (/^\d{1,16}$/.test(value)) return BigInt(value)
  throw usageError(`"${value}" is not the sequence of an entry`)
}

/** `audit list`. */
export const list = defineVerb({
  name: 'list',
  summary: 'list recent audit entries, oldest first, or follow new ones',
  description:
    'With -o json, --watch prints one entry per line. To resume, pass the last sequence to --after.',
  flags: {
    actor: text('name', 'only this caller, such as ada, node/n1 or anonymous'),
    tenant: text('name', 'only callers of this tenant and its descendants'),
    method: text('text', 'only API methods that contain this text, such as delete'),
    target: text('name', 'only this object, such as data or shop/data'),
    address: text('ip', 'only this client address'),
    outcome: choice(['succeeded', 'denied', 'failed'], 'only this outcome'),
    since: durationMs('only entries newer than this, such as 24h'),
    after: valueFlag('sequence', 'start after this entry; 0 starts at the oldest', parseSequence),
    before: valueFlag('sequence', 'end before this entry', parseSequence),
    limit: wholeNumber('count', 'maximum number of entries (default: 100)', [1, 1_000]),
    watch: toggle('stream new entries until interrupted'),
  },
  examples: [
    'audit list',
    'audit list --outcome denied --since 24h',
    'audit list --method delete --target shop/data -o wide',
    'audit list --after 0 --watch -o json',
  ],
  async run({ flags, session }) {
    const { after, before, outcome, since, watch } = flags
    if (watch && before !== undefined) {
      throw usageError('--watch and --before are mutually exclusive')
    }

    const request: ListAuditEntriesRequest = {
      actor: flags.actor ?? '',
      tenant: flags.tenant ?? '',
      method: flags.method ?? '',
      target: flags.target ?? '',
      address: flags.address ?? '',
      outcome: outcome && OUTCOMES[outcome],
      since: since ? new Date(Math.max(0, session.terminal.clock.now() - since)) : undefined,
      afterSequence: after,
      beforeSequence: before,
      pageSize: flags.limit ?? 0,
    }

    const page = await readPage(session, request)
    if (after) warnOfGap(session, after, page)
    if (watch) return followEntries(session, request, page)

    const { entries, lastSequence, more } = page
    await session.print({
      json: listJson('entries', ListAuditEntriesResponse.toJSON(page)),
      names: entries.map(entryName),
      human: (style) => renderTable(auditColumns, entries, style),
    })

    if (session.format !== 'table' && session.format !== 'wide') return
    if (entries.length === 0) session.progress.note('no audit entries')

    const next =
      after === undefined ? `--before ${entries[0]?.sequence}` : `--after ${lastSequence}`
    if (more) session.progress.note(`more entries match; continue with ${next}`)
  },
})
