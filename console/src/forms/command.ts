/** Builds the CLI command equivalent to a form, quoted for pasting into a POSIX shell. */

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

/** Identifies the resource of a manifest. */
export interface ManifestMeta {
  readonly name: string
  readonly tenant?: string | undefined
  readonly labels?: Readonly<Record<string, string>>
}

/** `keelson apply` with an inline manifest. In `spec`, null unsets a field. */
export function applyCommand(
  kind: string,
  { labels, name, tenant }: ManifestMeta,
  spec: object,
): string {
  const manifest = { kind, meta: { name, tenant: tenant || undefined, labels }, spec }
  return withJsonInput('keelson apply -f -', manifest)
}

/** A command that reads `input` as JSON from a here-document. */
export function withJsonInput(command: string, input: object): string {
  // JSON escapes line breaks, so no value can end the here-document.
  return `${command} <<'EOF'\n${JSON.stringify(input, undefined, 2)}\nEOF`
}
