/**
 * Translates the text of a list's filter or of the search into API filters: a name fragment, an
 * address, labels, terms such as "is:short", and CLI conditions such as "spec.sizeBytes>=1TiB". A
 * leading "-" negates a term.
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
  /** The fields that a bare IP or MAC address is looked up in. */
  readonly addresses?: { readonly ip?: string; readonly mac?: string }
}

/** What the coordinator is asked. */
export interface Filter {
  readonly nameFilter: string
  readonly where: readonly string[]
  /** For labels that only have to be present. */
  readonly labelSelector?: string
  /** The parse error. If set, nothing is listed, because the user may act on all listed rows. */
  readonly problem?: string
}

const FIELD = /^(meta|spec|status)\./
const IP = /^\d{1,3}(\.\d{1,3}){3}$|^[\da-f]*(:[\da-f]*){2,}$/i
const MAC = /^[\da-f]{2}(:[\da-f]{2}){5}$/i

const partsOf = (text: string) => text.split(/\s+/).filter((part) => part !== '')

/** The conditions of a text. */
export function parseFilter(text: string, grammar: FilterGrammar): Filter {
  const where: string[] = []
  const names: string[] = []
  const labelKeys: string[] = []
  const refusal = (problem: string): Filter => ({ nameFilter: '', where: [], problem })

  for (const part of partsOf(text)) {
    const addressKind = addressKindOf(part)
    if (addressKind) {
      const field = grammar.addresses?.[addressKind]
      if (!field) return refusal('This list cannot be filtered by such an address.')

      where.push(equalsCondition(field, part.toLowerCase()))
    } else if (/[=<>]/.test(part)) {
      where.push(FIELD.test(part) ? part : `meta.labels.${part.replace(/^label:/, '')}`)
    } else if (/^label:./.test(part)) {
      labelKeys.push(part.slice('label:'.length))
    } else if (part.includes(':')) {
      const condition = conditionOf(part, grammar)
      if (!condition) return refusal(`Unknown filter ${part}. ${suggestFilterTerms(grammar)}`)

      where.push(condition)
    } else {
      names.push(part.toLowerCase())
    }
  }

  const [nameFilter = '', ...more] = names
  if (more.length > 0) return refusal('The filter accepts only one name substring.')
  return { nameFilter, where, ...(labelKeys.length > 0 && { labelSelector: labelKeys.join(',') }) }
}

/** Whether the text has a bare address. */
export function hasAddress(text: string): boolean {
  return partsOf(text).some(addressKindOf)
}

function addressKindOf(part: string): 'ip' | 'mac' | undefined {
  if (MAC.test(part)) return 'mac'
  return IP.test(part) ? 'ip' : undefined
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
  { labelSelector, nameFilter, where }: Filter,
  orderBy: string,
): string {
  const quoted = (text: string) =>
    /^[\w.:=/-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`

  return [
    `keelson ${noun} list`,
    nameFilter && `--match=${quoted(nameFilter)}`,
    labelSelector && `--selector=${quoted(labelSelector)}`,
    ...where.map((condition) => `--where ${quoted(condition)}`),
    orderBy && `--sort-by=${quoted(orderBy)}`,
  ]
    .filter(Boolean)
    .join(' ')
}
