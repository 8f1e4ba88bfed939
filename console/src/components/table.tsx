/** Renders a short table in full. Long lists use the virtualized `list.tsx`. */
import type { ComponentChildren } from 'preact'

/** A column: its title, what a row has in it, and how it stands. */
export type Column<Row> = readonly [
  title: string,
  cell: (row: Row) => ComponentChildren,
  kind?: string,
]

/** With more columns, a phone shows each row as labelled values. */
const PHONE_COLUMNS = 3

export function Table<Row>({
  caption,
  columns,
  empty,
  rows,
}: {
  readonly caption: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  /** Shown instead of a table without rows. */
  readonly empty?: string
}) {
  if (empty && rows.length === 0) return <p class="dim">{empty}</p>
  return (
    <table class={columns.length > PHONE_COLUMNS ? 'stacks' : undefined}>
      <caption class="unseen">{caption}</caption>
      <thead>
        <tr>
          {columns.map(([title, , kind], index) =>
            title ? (
              <th key={index} class={kind} scope="col">
                {title}
              </th>
            ) : (
              <td key={index} class={kind} />
            ),
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={index}>
            {columns.map(([title, cell, kind], at) => (
              <td key={at} class={kind} data-label={title || undefined}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}
