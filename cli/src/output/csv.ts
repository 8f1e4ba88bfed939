/** Formats rows as CSV (RFC 4180) for other programs. */

/** A value for each column; what is not known is empty. */
export type CsvRow = Readonly<Record<string, string | number | boolean | undefined>>

/**
 * Rows with a header. `safe` keeps spreadsheets from taking a text for a formula: a disk may call
 * itself "=1+1".
 */
export function csv(rows: readonly CsvRow[], safe: boolean): string {
  const columns = [...new Set(rows.flatMap(Object.keys))]
  const lines = [columns, ...rows.map((row) => columns.map((column) => row[column]))]
  return rows.length === 0 ? '' : lines.map((line) => csvLine(line, safe)).join('')
}

/** One record, with its line end. */
export function csvLine(values: readonly CsvRow[string][], safe: boolean): string {
  const cells = values.map((value) => {
    const text = String(value ?? '')
    const guarded =
      safe && typeof value === 'string' && /^[=+\-@\t\r]/.test(text) ? `'${text}` : text

    return /[",\r\n]|^ | $/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded
  })

  return `${cells.join(',')}\r\n`
}
