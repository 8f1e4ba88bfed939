/** Evaluates the strings of a TypeScript file, as far as its syntax tells their values. */
import { parseAst } from 'rolldown/parseAst'

/** Stands for a computed value. */
export const UNKNOWN = '‹value›'

/** Stands for a computed noun or verb, which is recognized by the name of its variable. */
export const ANY_WORD = '‹any›'

const WORD_VARIABLE = /^(noun|verb|kind|command|action|stopCommand)$/

// biome-ignore lint/suspicious/noExplicitAny: a node of any ESTree type.
type Syntax = Record<string, any>

/** The verbs that the console's helpers add to the words in their first argument. */
const HELPER_VERBS: Readonly<Record<string, string>> = {
  deleteAction: ' delete',
  labelsAction: ' label',
  imageCommand: '',
}

/** All nodes of a file. */
export function syntaxOf(path: string, text: string): Syntax[] {
  return nodesBelow(parseAst(text, { lang: path.endsWith('x') ? 'tsx' : 'ts' }))
}

function nodesBelow(node: Syntax): Syntax[] {
  const children = Object.values(node)
    .flat()
    .filter((child) => typeof child?.type === 'string')

  return [node, ...children.flatMap(nodesBelow)]
}

/** Every string of a file. A concatenation is one string, and a condition yields two. */
export function stringsOf(path: string, text: string): string[] {
  const nodes = syntaxOf(path, text)
  const parts = new Set(nodes.filter(isConcatenation).flatMap(({ left, right }) => [left, right]))

  return nodes
    .filter((node) => !parts.has(node))
    .filter((node) => isConcatenation(node) || /Literal$|^JSXElement$/.test(node.type))
    .flatMap(valuesOf)
}

function isConcatenation({ operator, type }: Syntax): boolean {
  return type === 'BinaryExpression' && operator === '+'
}

/** The texts that an expression can have. */
export function valuesOf(node: Syntax): string[] {
  if (isConcatenation(node)) return joined([node.left, node.right].map(valuesOf))

  switch (node.type) {
    case 'Literal':
      return [typeof node.value === 'string' ? node.value : UNKNOWN]
    case 'TemplateLiteral':
      return joined(
        node.quasis.flatMap(({ tail, value }: Syntax, index: number) =>
          tail ? [[value.cooked ?? '']] : [[value.cooked ?? ''], valuesOf(node.expressions[index])],
        ),
      )
    case 'ConditionalExpression':
      return [node.consequent, node.alternate].flatMap(valuesOf)
    case 'JSXElement':
      return [
        node.children
          .map(({ type, value }: Syntax) => (type === 'JSXText' ? value : UNKNOWN))
          .join('')
          .replace(/\s+/g, ' '),
      ]
    default: {
      // Also "noun.toLowerCase()".
      const name = node.name ?? node.callee?.object?.name
      return [WORD_VARIABLE.test(name) ? ANY_WORD : UNKNOWN]
    }
  }
}

function joined(parts: readonly string[][]): string[] {
  return parts.reduce((all, next) => [...new Set(all.flatMap((a) => next.map((b) => a + b)))], [''])
}

/** The commands that the console builds with `cli` and its helpers: one for each flag. */
export function consoleCommands(path: string, text: string): string[] {
  const nodes = syntaxOf(path, text)

  return nodes.flatMap((node) => {
    // The noun of a list page.
    if (node.key?.name === 'command' && node.value?.type === 'Literal' && path.endsWith('x')) {
      return [`${node.value.value} list`, `${node.value.value} show`]
    }

    const name = node.callee?.name ?? ''
    const [first, args, flags] = node.arguments ?? []
    if (Object.hasOwn(HELPER_VERBS, name) && first.type === 'Literal') {
      return first.value + HELPER_VERBS[name]
    }

    // A helper's own call is checked where the helper is used.
    if (name !== 'cli' || first.type === 'Identifier') return []

    const operands = ` ${UNKNOWN}`.repeat(args.elements?.length ?? 0)
    const endings = [operands, ...keysOf(flags, nodes).map((key) => ` --${key}`)]
    return joined([valuesOf(first), endings])
  })
}

/** The keys of an object, also through the constants and functions of the same file. */
function keysOf(node: Syntax | null | undefined, nodes: readonly Syntax[]): string[] {
  const declared = (name: string) => nodes.find(({ id }) => id && id.name === name)

  switch (node?.type) {
    case 'ObjectExpression':
      return node.properties.flatMap(({ argument, computed, key }: Syntax) => {
        if (argument) return keysOf(argument, nodes)
        return (computed || !key.name ? valuesOf(key) : [key.name]).filter((one) => one !== UNKNOWN)
      })
    case 'Identifier':
      return keysOf(declared(node.name)?.init, nodes)
    case 'CallExpression':
      return nodesBelow(declared(node.callee.name ?? '') ?? {})
        .filter(({ type }) => type === 'ReturnStatement')
        .flatMap(({ argument }) => keysOf(argument, nodes))
    default:
      return []
  }
}
