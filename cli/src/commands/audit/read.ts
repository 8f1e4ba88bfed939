/** Fetches a page of the audit log, or follows the log and prints each new entry. */
import {
  AuditEntry,
  AuditServiceService,
  type ListAuditEntriesRequest,
  type ListAuditEntriesResponse,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { liveOutput, type Session, streamEnd } from '../../verb/index.ts'
import { auditColumns, entryName } from './columns.ts'

const POLL_MS = 1_000
const PAGE_SIZE = 1_000
const TRANSIENT: readonly string[] = ['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'RESOURCE_EXHAUSTED']

/** One call. */
export async function readPage(
  session: Session,
  request: ListAuditEntriesRequest,
): Promise<ListAuditEntriesResponse> {
  const client = await session.client()
  return client.call(AuditServiceService.listAuditEntries, request)
}

/** Warns if entries after `position` expired before they were read, even with `-o json`. */
export function warnOfGap(
  { terminal }: Session,
  position: bigint,
  { expiredSequence }: ListAuditEntriesResponse,
): void {
  if (expiredSequence > position) {
    terminal.stderr.write(
      `warning: gap: some entries between sequence ${position} and ${expiredSequence} have expired\n`,
    )
  }
}

/** Prints the first page and each later entry once, also across leader changes. */
export async function followEntries(
  session: Session,
  request: ListAuditEntriesRequest,
  first: ListAuditEntriesResponse,
): Promise<void> {
  const { format, terminal } = session
  const output = liveOutput(session, auditColumns)
  const write = (entries: readonly AuditEntry[]): Promise<void> =>
    output.write(entries, entries[0] && AuditEntry.toJSON(entries[0]), entries.map(entryName))

  const end = streamEnd(session)
  const signal = AbortSignal.any([terminal.signal, end])
  try {
    for (let page = first; !end.aborted;) {
      const { entries, expiredSequence, lastSequence, more } = page
      if (format !== 'table' && format !== 'wide') {
        for (const one of entries) await write([one])
      } else if (entries.length > 0) {
        await write(entries)
      }

      if (!more) await sleep(terminal.clock, POLL_MS, signal)

      const next = { ...request, afterSequence: lastSequence, pageSize: PAGE_SIZE }
      page = await readPatiently(session, next, signal)
      if (page.expiredSequence > expiredSequence) warnOfGap(session, lastSequence, page)
    }
  } catch (error) {
    if (!end.aborted) throw error
  }
}

async function readPatiently(
  session: Session,
  request: ListAuditEntriesRequest,
  signal: AbortSignal,
): Promise<ListAuditEntriesResponse> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await readPage(session, request)
    } catch (error) {
      const { code, message } = KeelsonError.from(error)
      if (signal.aborted || !TRANSIENT.includes(code)) throw error
      if (attempt === 0) session.progress.warn(`${message}; trying again`)
    }

    await sleep(session.terminal.clock, POLL_MS, signal)
  }
}
