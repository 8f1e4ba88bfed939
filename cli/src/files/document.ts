/** Parses YAML and JSON input, and reports syntax errors by line. */
import type { Document, Scalar } from 'yaml'
import { usageError } from '../errors/index.ts'
import { readText } from './text.ts'

/** Replaces a number or Boolean. `text` is how it was typed, and `section` its mapping's key. */
export type ScalarReviver = (value: unknown, text: string, section: unknown) => unknown

/** The value of a YAML or JSON file; a usage error says in which line it is neither. */
export async function readDocument(
  path: string,
  shown: string = path,
  revive?: ScalarReviver,
): Promise<unknown> {
  return parseText(await readText(path, shown), shown, revive)
}

// Its own search for repeated keys takes minutes for a file that is within the limit.
const OPTIONS = { prettyErrors: false, uniqueKeys: false, merge: true } as const

const MAX_REPEATED_VALUES = 1_000_000
/** The library searches all earlier aliases for each one, so their number is limited too. */
const ALIAS_COST = 100

/** The value of a YAML or JSON text; a usage error says in which line of `shown` it is neither. */
export async function parseText(
  text: string,
  shown: string,
  revive?: ScalarReviver,
): Promise<unknown> {
  const yaml = await import('yaml')
  return contentOf(yaml.parseDocument(text, OPTIONS), yaml, text, shown, revive)
}

/** Parses multi-document YAML, omitting empty documents. */
export async function parseTexts(
  text: string,
  shown: string,
  revive?: ScalarReviver,
): Promise<unknown[]> {
  const yaml = await import('yaml')
  const documents = yaml.parseAllDocuments(text, OPTIONS) as Document.Parsed[]
  const values = documents.map((document) => contentOf(document, yaml, text, shown, revive))
  return values.filter((value) => value !== null && value !== undefined)
}

function contentOf(
  document: Document.Parsed,
  yaml: typeof import('yaml'),
  text: string,
  shown: string,
  revive: ScalarReviver | undefined,
): unknown {
  // The parser has run out of stack, and so would every walk of its result.
  if (document.errors.some(({ code }) => code === 'RESOURCE_EXHAUSTION')) {
    throw usageError(`${shown}: its lists or mappings are nested too deeply`)
  }

  keepTypedText(document, yaml, revive)

  const [problem = repeatedKey(document, yaml)] = document.errors
  if (problem) {
    const place = placeOf(text, problem.pos[0], shown)
    throw usageError(`${place}: ${problem.message}`, ...invisible(text, problem.pos[0]))
  }

  requireBoundedAliases(document, yaml, shown)

  try {
    return document.toJS({ maxAliasCount: -1 })
  } catch (error) {
    throw usageError(`${shown}: ${(error as Error).message}`)
  }
}

/** Aliases of aliases multiply, so a few lines can stand for more values than memory holds. */
function requireBoundedAliases(
  document: Document.Parsed,
  { isAlias, isCollection, isNode, isPair }: typeof import('yaml'),
  shown: string,
): void {
  const sizeByAnchor = new Map<string, number>()
  let repeatedCount = 0

  function sizeOf(node: unknown): number {
    if (isPair(node)) return sizeOf(node.key) + sizeOf(node.value)

    if (isAlias(node)) {
      const size = sizeByAnchor.get(node.source) ?? 1
      repeatedCount += size + ALIAS_COST
      if (repeatedCount <= MAX_REPEATED_VALUES) return size

      throw usageError(
        `${shown}: its aliases repeat too much, or refer to a value that contains them`,
      )
    }

    // An alias inside its own anchor would never end.
    const anchor = isNode(node) ? node.anchor : undefined
    if (anchor) sizeByAnchor.set(anchor, Number.POSITIVE_INFINITY)

    const items: readonly unknown[] = isCollection(node) ? node.items : []
    const size = items.reduce((sum: number, item) => sum + sizeOf(item), 1)
    if (anchor) sizeByAnchor.set(anchor, size)
    return size
  }

  sizeOf(document.contents)
}

/** Keys are text in every file, so 1.10 and 0421 must not become 1.1 and 421. */
function keepTypedText(
  document: Document.Parsed,
  { isPair, visit }: typeof import('yaml'),
  revive: ScalarReviver | undefined,
): void {
  visit(document, {
    Scalar(position, node, ancestors) {
      const { source, value } = node
      const isNullWord = position === 'key' && value === null && Boolean(source)
      const isConverted = typeof value === 'number' || typeof value === 'boolean' || isNullWord
      if (!isConverted || source === undefined || !ancestors.some(isPair)) return

      const owner = ancestors.at(-3)
      const section = isPair(owner) ? (owner.key as Scalar | null)?.value : undefined
      if (position === 'key') node.value = source
      else if (revive) node.value = revive(value, source, section)
    },
  })
}

/** Characters that are invisible in the error's line, but that YAML treats as text. */
function invisible(text: string, offset: number): string[] {
  const line = text.slice(text.lastIndexOf('\n', offset - 1) + 1).split('\n', 1)[0] ?? ''
  return /[\u00a0\u2000-\u200f\u202f\u3000]/.test(line)
    ? ['the line contains a non-ASCII space, often pasted from a web page; retype it']
    : []
}

function placeOf(text: string, offset: number, shown: string): string {
  const before = text.slice(0, offset).split('\n')
  return `${shown}:${before.length}:${(before.at(-1)?.length ?? 0) + 1}`
}

function repeatedKey(document: Document.Parsed, { isScalar, visit }: typeof import('yaml')) {
  let found: { readonly pos: readonly [number]; readonly message: string } | undefined
  visit(document, {
    Map(_, { items }) {
      const keys = new Set<unknown>()
      for (const { key } of items) {
        if (!isScalar(key)) continue

        if (keys.has(key.value)) {
          found = { pos: [key.range?.[0] ?? 0], message: `duplicate key "${key.value}"` }
          return visit.BREAK
        }

        keys.add(key.value)
      }

      return undefined
    },
  })

  return found
}
