/** Prints the history of a node's hardware changes. */
import {
  GetHardwareHistoryResponse,
  NodeServiceService,
  type PartChange,
} from '@keelson/shared/api'
import { type Column, renderTable, timestamp } from '../../../output/index.ts'
import type { Session } from '../../../verb/index.ts'

type Row = PartChange & { readonly section: string }

/** Prints a node's hardware changes, oldest first. */
export async function printTimeline(
  session: Session,
  sections: readonly string[],
  node: string,
  sinceMs: number | undefined,
): Promise<void> {
  const now = session.terminal.clock.now()
  const since = sinceMs === undefined ? undefined : new Date(now - sinceMs)
  const client = await session.client()
  const request = { node, sections: [...sections], since }
  const response = await client.call(NodeServiceService.getHardwareHistory, request)
  const rows = response.sections
    .flatMap(({ changes, section }) => changes.map((change): Row => ({ ...change, section })))
    .sort((a, b) => Number(a.firstSeenAt) - Number(b.firstSeenAt))

  const begin = Math.min(...response.sections.map((one) => Number(one.since)))
  const from = since ?? (Number.isFinite(begin) ? new Date(begin) : undefined)
  await session.print({
    json: GetHardwareHistoryResponse.toJSON(response),
    names: rows.map(({ part }) => part),
    human: (style) =>
      rows.length === 0
        ? `${from ? `nothing has changed since ${timestamp(from)}` : 'no report yet'}\n`
        : renderTable(columns, rows, style),
  })
}

const columns: readonly Column<Row>[] = [
  { title: 'TIME', cell: ({ firstSeenAt }) => timestamp(firstSeenAt) },
  { title: 'SECTION', cell: ({ section }) => section, wide: true },
  { title: 'PART', cell: ({ part }) => part },
  { title: 'CHANGE', cell: ({ after, before }) => `${before} → ${after}` },
  { title: 'BEFORE LAST SEEN', cell: ({ lastSeenAt }) => timestamp(lastSeenAt), wide: true },
]
