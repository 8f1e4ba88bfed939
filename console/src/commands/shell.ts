/** Builds CLI commands, quoted for pasting into a POSIX shell. */

/** Flags by name. An array repeats its flag; false, "" and undefined omit it, so an empty
 * value is passed as [""]. */
export type Flags = Readonly<Record<string, string | boolean | readonly string[] | undefined>>

/** One shell word. */
export const shellQuote = (text: string): string =>
  /^[\w.,:=/@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

/** For example `cli('vm migrate', ['web'], { to: 'n2' })`. */
export function cli(verb: string, args: readonly string[], flags: Flags = {}): string {
  const options = Object.entries(flags).flatMap(([name, value]) => {
    if (!value) return []
    return value === true ? [`--${name}`] : [value].flat().flatMap((one) => [`--${name}`, one])
  })

  return [`keelson ${verb}`, ...[...args, ...options].map(shellQuote)].join(' ')
}

/** A command that reads `input` as JSON from a here-document. */
export function withJsonInput(command: string, input: object): string {
  // JSON escapes line breaks, so no value can end the here-document.
  return `${command} <<'EOF'\n${JSON.stringify(input, undefined, 2)}\nEOF`
}

/** A size that `parseSize` reads back exactly. */
export function sizeValue(sizeBytes: number): string {
  if (sizeBytes % 2 ** 30 === 0) return `${sizeBytes / 2 ** 30}GiB`
  return sizeBytes % 2 ** 20 === 0 ? `${sizeBytes / 2 ** 20}MiB` : String(sizeBytes)
}
