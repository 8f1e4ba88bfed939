/**
 * Compiles and renders YAML templates with embedded CEL expressions. Results are inserted into the
 * parsed tree, not the text, so user input cannot inject YAML.
 *
 *     key: ${expression}             the value with its type; an empty optional leaves the key out
 *     key: text-${expression}        text
 *     $if expression: { … }          keys, or an item, that are there only if it is true
 *     $for x in expression: { … }    keys, or an item, for each; `$for key, value in` over a map
 *     $${                            a plain ${
 */
import type { Environment } from '@marcbachmann/cel-js'
import { isMap } from '../model/index.ts'
import {
  ABSENT,
  createExpressionCompiler,
  type Evaluator,
  type ExpressionCompiler,
  type Scope,
  ValueNotReady,
  type Variables,
  type VariableTypes,
} from './expressions.ts'
import type { YamlDiagnostic, YamlPath } from './yaml-diagnostics.ts'

const CONTROL = /^\$(?:if (?<condition>.+)|for (?<first>\w+)(?:, (?<second>\w+))? in (?<over>.+))$/s

/** Gives the value of a template. Variables as a map are taken as they are, which is quicker. */
export type RenderTemplate = (scope: Scope | Variables) => unknown

/** Compiles templates; all their mistakes are in one list. */
export interface Templates {
  readonly mistakes: YamlDiagnostic[]
  /** Any tree. */
  tree(node: unknown, path: YamlPath, types: VariableTypes): RenderTemplate
  /** A tree that other templates compute with: what is in it stays as CEL has it. */
  variable(node: unknown, path: YamlPath, types: VariableTypes): RenderTemplate
  /** A map whose entries wait each by itself: the value is then a `ValueNotReady`. */
  entries(
    node: unknown,
    path: YamlPath,
    types: VariableTypes,
  ): (scope: Scope | Variables) => Map<string, unknown>
  /** An expression without `${}`. */
  expression(source: string, path: YamlPath, types: VariableTypes): RenderTemplate
}

/** `typed` knows the types and finds mistakes, `untyped` computes. */
export function createTemplates(typed: Environment, untyped: Environment): Templates {
  const mistakes: YamlDiagnostic[] = []
  const compile = createExpressionCompiler(typed, untyped, mistakes)
  const trees = createTrees(compile, mistakes, celToJson)
  const variables = createTrees(compile, mistakes, (value) => value)
  const open =
    <T>(compute: (variables: Variables) => T) =>
    (scope: Scope | Variables) =>
      compute(scope instanceof Map ? scope : new Map(Object.entries(scope)))

  return {
    mistakes,
    tree: (node, path, types) => open(trees.tree(node, path, types)),
    variable: (node, path, types) => open(variables.tree(node, path, types)),
    entries: (node, path, types) => open(trees.entries(node, path, types)),
    expression: (source, path, types) => open(compile(source, path, types).compute),
  }
}

/** Puts the value of a key where it belongs. */
type Put<T> = (into: T, key: string, compute: Evaluator, variables: Variables) => void
type Part<T> = (variables: Variables, into: T) => void
/** Variables of a loop are set while it goes on: copies of all would take longer than the rest. */
type Each = (variables: Variables, visit: () => void) => void

/** `convert` makes what a template gives of what CEL computes. */
function createTrees(
  compile: ExpressionCompiler,
  mistakes: YamlDiagnostic[],
  convert: (value: unknown) => unknown,
) {
  function wrong(path: YamlPath, message: string): Evaluator {
    mistakes.push({ path, message })
    return () => undefined
  }

  function text(source: string, path: YamlPath, types: VariableTypes): Evaluator {
    const parts = partsOf(source)
    if (!parts) return wrong(path, `"${source}" has no closing }`)

    const pieces = parts.map((part) =>
      typeof part === 'string' ? part : compile(part.expression, path, types).compute,
    )

    const [only] = pieces
    if (pieces.length === 1 && typeof only === 'function') {
      return (variables) => convert(only(variables))
    }

    if (pieces.every((part) => typeof part === 'string')) {
      const plain = pieces.join('')
      return () => plain
    }

    return (variables) => {
      let whole = ''
      for (const part of pieces) {
        const value = typeof part === 'string' ? part : part(variables)
        if (typeof value === 'object' || typeof value === 'symbol') {
          throw new Error(`${path.join('.')}: "${source}" needs texts or numbers`)
        }

        whole += String(value)
      }

      return whole
    }
  }

  /** What stands below a control word is there for each call of `visit`. */
  function control(key: string, path: YamlPath, types: VariableTypes) {
    const { condition, first, over, second } = CONTROL.exec(key)?.groups ?? {}
    if (condition !== undefined) {
      const { compute, type } = compile(condition, path, types)
      if (type !== 'bool' && type !== 'dyn') wrong(path, `${condition} is ${type}, not bool`)

      const each: Each = (variables, visit) => compute(variables) === true && visit()
      return { each, types }
    }

    if (over === undefined || first === undefined) return undefined

    const { compute, type } = compile(over, path, types)
    const inner = /^(?:list<(?<item>.+)>|map<string, (?<value>.+)>)$/.exec(type)?.groups ?? {}
    const isMap = inner.value !== undefined
    const firstType = isMap || second !== undefined ? 'string' : (inner.item ?? 'dyn')
    const more = second === undefined ? {} : { [second]: inner.value ?? 'dyn' }
    return {
      types: { ...types, [first]: firstType, ...more },
      each: (variables: Variables, visit: () => void) => {
        const value = compute(variables) as object
        const isList = Array.isArray(value)
        const before = [variables.get(first), second && variables.get(second)]
        try {
          for (const [at, item] of Object.entries(value)) {
            variables.set(first, isList ? item : at)
            if (second !== undefined) variables.set(second, item)

            visit()
          }
        } finally {
          variables.set(first, before[0])
          if (second !== undefined) variables.set(second, before[1])
        }
      },
    }
  }

  function parts<T>(node: object, path: YamlPath, types: VariableTypes, put: Put<T>): Part<T>[] {
    return Object.entries(node).map(([key, value]): Part<T> => {
      const at = [...path, key]
      if (key.startsWith('$if ') || key.startsWith('$for ')) {
        const found = control(key, at, types)
        if (!found || !isMap(value)) {
          wrong(at, 'needs "$if …" or "$for x in …", and keys below it')
          return () => undefined
        }

        const inner = parts(value, at, found.types, put)

        return (variables, into) => {
          found.each(variables, () => {
            for (const part of inner) part(variables, into)
          })
        }
      }

      const compute = tree(value, at, types)
      if (isPlain(key)) return (variables, into) => put(into, key, compute, variables)

      const nameOf = text(key, at, types)
      return (variables, into) => put(into, String(nameOf(variables)), compute, variables)
    })
  }

  function list(nodes: readonly unknown[], path: YamlPath, types: VariableTypes): Evaluator {
    const items = nodes.map((node, index): Part<unknown[]> => {
      const at = [...path, index]
      const [key = '', ...others] = isMap(node) ? Object.keys(node) : []
      const found = others.length === 0 ? control(key, [...at, key], types) : undefined
      if (!found) {
        const compute = tree(node, at, types)
        return (variables, into) => void into.push(compute(variables))
      }

      const compute = tree((node as Scope)[key], [...at, key], found.types)

      return (variables, into) => {
        found.each(variables, () => {
          const value = compute(variables)
          // A list below a control word is items of this one.
          if (Array.isArray(value)) into.push(...value)
          else into.push(value)
        })
      }
    })

    return (variables) => {
      const result: unknown[] = []
      for (const item of items) item(variables, result)
      return result.filter((value) => value !== ABSENT)
    }
  }

  function tree(node: unknown, path: YamlPath, types: VariableTypes): Evaluator {
    if (isPlain(node)) return () => node
    if (typeof node === 'string') return text(node, path, types)
    if (Array.isArray(node)) return list(node, path, types)

    const all = parts(node as Scope, path, types, putField)

    return (variables) => {
      const result: Record<string, unknown> = {}
      for (const part of all) part(variables, result)
      return result
    }
  }

  return {
    tree,
    entries(node: unknown, path: YamlPath, types: VariableTypes) {
      const all = parts(isMap(node) ? node : {}, path, types, putEntry)

      return (variables: Variables) => {
        const result = new Map<string, unknown>()
        for (const part of all) part(variables, result)
        return result
      }
    },
  }
}

const putField: Put<Record<string, unknown>> = (into, key, compute, variables) => {
  const value = compute(variables)
  if (value !== ABSENT) into[key] = value
}

/** One that waits keeps no other from being made. */
const putEntry: Put<Map<string, unknown>> = (into, key, compute, variables) => {
  try {
    const value = compute(variables)
    if (value !== ABSENT) into.set(key, value)
  } catch (error) {
    if (!(error instanceof ValueNotReady)) throw error

    into.set(key, error)
  }
}

/** Whether nothing in a tree is computed: all can have the same one. */
function isPlain(node: unknown): boolean {
  if (typeof node === 'string') return !node.includes('${')
  if (Array.isArray(node)) return node.every(isPlain)
  if (!isMap(node)) return true
  return Object.entries(node).every(
    ([key, value]) => !key.startsWith('$') && isPlain(key) && isPlain(value),
  )
}

/** What CEL computes, as JSON has it. */
export function celToJson(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value)
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(celToJson)

  const result: Record<string, unknown> = {}
  for (const [key, inner] of value instanceof Map ? value : Object.entries(value)) {
    result[key] = celToJson(inner)
  }

  return result
}

type TextPart = string | { readonly expression: string }

/** Plain texts and expressions in turn; undefined if one does not end. Quoted braces are text. */
function partsOf(text: string): readonly TextPart[] | undefined {
  const parts: TextPart[] = []
  let plain = ''
  let at = 0
  while (at < text.length) {
    if (text.startsWith('$${', at)) {
      plain += '${'
      at += 3
    } else if (text.startsWith('${', at)) {
      const end = endOf(text, at + 2)
      if (end < 0) return undefined
      if (plain !== '') parts.push(plain)

      plain = ''
      parts.push({ expression: text.slice(at + 2, end) })
      at = end + 1
    } else {
      plain += text[at++]
    }
  }

  if (plain !== '' || parts.length === 0) parts.push(plain)
  return parts
}

/** Position of the brace that ends an expression; -1 if none does. */
function endOf(text: string, start: number): number {
  let depth = 1
  let quote = ''
  for (let at = start; at < text.length; at++) {
    const char = text[at]!
    if (quote !== '') {
      if (char === '\\') at++
      else if (char === quote) quote = ''
    } else if (char === '"' || char === "'") {
      quote = char
    } else if (char === '{') {
      depth++
    } else if (char === '}' && --depth === 0) {
      return at
    }
  }

  return -1
}
