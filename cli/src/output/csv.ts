/** Formats rows as CSV (RFC 4180) for other programs. */
import { stringify } from 'csv-stringify/sync'

/** A value for each column; what is not known is empty. */
export type CsvRow = Readonly<Record<string, string | number | boolean | undefined>>

/**
 * Rows with a header. `safe` keeps spreadsheets from taking a text for a formula: a disk may call
 * itself "=1+1".
 */
export function csv(rows: readonly CsvRow[], safe: boolean): string {
  const columns = [...new Set(rows.flatMap(Object.keys))]
  const lines = [columns, ...rows.map((row) => columns.map((column) => row[column]))]
  return rows.length === 0 ? '' : csvRecords(lines, safe)
}

/** Records without a header, each with its line end. */
export function csvRecords(records: CsvRow[string][][], safe: boolean): string {
  return stringify(records, {
    record_delimiter: 'windows',
    escape_formulas: safe,
    // Many readers end a record at a lone CR or LF, and trim spaces outside quotes.
    quoted_match: /[\r\n]|^ | $/,
    cast: { boolean: String },
  })
}
