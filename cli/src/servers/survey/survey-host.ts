/** Runs the sections of a survey in one script, and gives each parser its own output. */
import type { RemoteHost } from '@keelson/shared/exec'

/** One subject of a survey. */
export interface SurveySection<T extends object> {
  /**
   * POSIX shell that prints each value with `say NAME VALUE`. It must leave nothing behind, and
   * work on a server that has nothing installed. Failures of its commands are ignored.
   */
  readonly script: string
  parse(found: SurveyOutput): T
}

/** The values that a section printed. An empty value counts as absent. */
export interface SurveyOutput {
  all(name: string): string[]
  /** The first value, or an empty text. */
  one(name: string): string
  has(name: string): boolean
  /** A value that was printed with `base64 -w0`. */
  decoded(name: string): string
}

/** The facts of all sections in one object. */
export type FactsOf<Sections> = Sections extends readonly [
  SurveySection<infer First>,
  ...infer Rest,
]
  ? First & FactsOf<Rest>
  : unknown

const SEPARATOR = 'end-of-section'

const PREAMBLE = String.raw`
  export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin" LC_ALL=C
  say() { printf '%s\t%s\n' "$1" "$2"; }`

/** Inspects a server without changing it. */
export async function surveyHost<const Sections extends readonly SurveySection<object>[]>(
  host: Pick<RemoteHost, 'run'>,
  sections: Sections,
): Promise<FactsOf<Sections>> {
  // Subshells keep one section's variables and exits from affecting the next.
  const scripts = sections.map(({ script }) => `(:\n${script}\n); echo; echo ${SEPARATOR}`)
  const outputs = (await host.run([PREAMBLE, ...scripts].join('\n'))).split(`\n${SEPARATOR}\n`)

  const facts = sections.map((section, index) => section.parse(parseOutput(outputs[index] ?? '')))
  return Object.assign({}, ...facts)
}

/** Parses lines of the form "name<TAB>value". */
export function parseOutput(text: string): SurveyOutput {
  const lines = text.split('\n').map((line) => line.split('\t'))
  const all = (name: string): string[] =>
    lines.flatMap(([key, value = '']) => (key === name ? value.trim() : [])).filter(Boolean)

  const one = (name: string): string => all(name)[0] ?? ''

  return {
    all,
    one,
    has: (name) => one(name) !== '',
    decoded: (name) => Buffer.from(one(name), 'base64').toString(),
  }
}
