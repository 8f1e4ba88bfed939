/**
 * Translates a list's search text into API filters: name fragments, terms such as "is:short" or
 * "node:sim-b-08", and CLI conditions such as "spec.sizeBytes>=1TiB". A leading "-" negates a term.
 */

/** A word after "is:". */
export interface StateFilter {
  readonly title: string
  /** A condition with "=" or "!=". */
  readonly where: string
}

/** The words that a list knows. */
export interface FilterGrammar {
  readonly is: Readonly<Record<string, StateFilter>>
  /** Words that take a value, with the field that has it. */
  readonly fields: Readonly<Record<string, string>>
}

/** What the coordinator is asked. */
export interface Filter {
  readonly nameFilter: string
  readonly where: readonly string[]
  /** The parse error. If set, nothing is listed, because the user may act on all listed rows. */
  readonly problem?: string
}

const partsOf = (text: string) => text.split(/\s+/).filter((part) => part !== '')

/** The conditions of a text. */
export function parseFilter(text: string, grammar: FilterGrammar): Filter {
  const where: string[] = []
  const names: string[] = []
  for (const part of partsOf(text)) {
    if (/^label:.+=/.test(part)) {
      where.push(part.replace('label:', 'meta.labels.'))
    } else if (/[=<>]/.test(part)) {
      where.push(part)
    } else if (part.includes(':')) {
      const condition = conditionOf(part, grammar)
      if (condition === undefined) {
        return {
          nameFilter: '',
          where: [],
          problem: `Unknown filter ${part}. ${suggestFilterTerms(grammar)}`,
        }
      }

      where.push(condition)
    } else {
      names.push(part.toLowerCase())
    }
  }

  const [nameFilter = '', ...more] = names
  if (more.length > 0) {
    return { nameFilter, where, problem: 'The filter accepts only one name substring.' }
  }

  return { nameFilter, where }
}

function conditionOf(part: string, { fields, is }: FilterGrammar): string | undefined {
  const isNot = part.startsWith('-')
  const [word = '', ...rest] = (isNot ? part.slice(1) : part).split(':')
  const value = rest.join(':')
  const find = <T>(known: Readonly<Record<string, T>>, name: string) =>
    Object.hasOwn(known, name) ? known[name] : undefined

  // Saved links may still have the earlier term "host".
  const field = find(fields, word) ?? (word === 'host' ? fields.node : undefined)
  const condition =
    field === undefined
      ? word === 'is'
        ? find(is, value)?.where
        : undefined
      : value && `${field}=${value}`
  if (!condition) return undefined
  return isNot ? turned(condition) : condition
}

const turned = (condition: string) =>
  condition.includes('!=') ? condition.replace('!=', '=') : condition.replace('=', '!=')

/** For those who do not know what can be typed. */
export function suggestFilterTerms({ fields, is }: FilterGrammar): string {
  const words = [
    ...Object.keys(is).map((word) => `is:${word}`),
    ...Object.keys(fields).map((word) => `${word}:`),
  ]

  return `Available filters: ${words.join(', ')}.`
}

/** The condition that a field has exactly this value, whatever characters it contains. */
export function equalsCondition(field: string, value: string): string {
  return `${field}=${value.replace(/[\\|]/g, '\\$&')}`
}

/** Whether a text has a word. */
export const hasFilterTerm = (text: string, word: string) => partsOf(text).includes(word)

/** The text with a word, or without it if it had it. */
export function toggleFilterTerm(text: string, word: string): string {
  const parts = partsOf(text)
  const rest = parts.filter((part) => part !== word)
  return (rest.length < parts.length ? rest : [word, ...parts]).join(' ')
}

/** The command that lists the same, safe to paste into a shell. */
export function filterToCliCommand(
  noun: string,
  { nameFilter, where }: Filter,
  orderBy: string,
): string {
  const quoted = (text: string) =>
    /^[\w.:=/-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

  return [
    `keelson ${noun} list`,
    nameFilter && `--match=${quoted(nameFilter)}`,
    ...where.map((condition) => `--where ${quoted(condition)}`),
    orderBy && `--sort-by=${quoted(orderBy)}`,
  ]
    .filter(Boolean)
    .join(' ')
}
