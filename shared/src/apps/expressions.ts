/** Compiles the CEL expressions in app templates: type-checked once, evaluated many times. */
import { type Environment, EvaluationError, Optional } from '@marcbachmann/cel-js'
import { isMap } from '../model/index.ts'
import type { YamlDiagnostic, YamlPath } from './yaml-diagnostics.ts'

/** Variables of a template, and whatever else has keys. */
export type Scope = Readonly<Record<string, unknown>>
/** The same while a template is filled: thousands of values look them up. */
export type Variables = Map<string, unknown>
/** Their types, as CEL calls them. */
export type VariableTypes = Readonly<Record<string, string>>
/** Gives a value of a template. */
export type Evaluator = (variables: Variables) => unknown

/** A value needs something that the cluster does not have yet. */
export class ValueNotReady extends Error {}

/** An empty optional: its key is left out. */
export const ABSENT = Symbol('absent')

/** An expression that can be computed, and what type CEL finds that it has. */
export interface Expression {
  readonly compute: Evaluator
  readonly type: string
}

/** Makes expressions; what is wrong with one comes into `mistakes`. */
export type ExpressionCompiler = (
  source: string,
  path: YamlPath,
  types: VariableTypes,
) => Expression

/** A variable, or a field of one: most expressions are no more than that. */
const FIELDS = /^\s*([a-z]\w*(?:\.[a-z]\w*)*)\s*$/i

/** `typed` knows the types and finds mistakes, `untyped` computes. */
export function createExpressionCompiler(
  typed: Environment,
  untyped: Environment,
  mistakes: YamlDiagnostic[],
): ExpressionCompiler {
  const environments = new WeakMap<VariableTypes, Environment>()

  function environmentOf(types: VariableTypes): Environment {
    const known = environments.get(types)
    if (known) return known

    const fresh = typed.clone()
    for (const [name, type] of Object.entries(types)) fresh.registerVariable(name, type)
    environments.set(types, fresh)
    return fresh
  }

  return (source, path, types) => {
    const { error, type, valid } = environmentOf(types).check(source)
    if (!valid) {
      const problem = `${error?.summary ?? 'cannot be read'} in \${${source.trim()}}`
      mistakes.push({ path, message: problem })
      return { compute: () => undefined, type: 'dyn' }
    }

    const run = untyped.parse(source)
    const [variable, ...fields] = FIELDS.exec(source)?.[1]?.split('.') ?? []

    // Made once: an error takes longer than many expressions.
    const waiting = /\blive\b/.test(source) ? new ValueNotReady(source.trim()) : undefined
    return {
      type: String(type),
      compute(variables) {
        try {
          // CEL has the last word on what is not there.
          const quick =
            variable === undefined ? undefined : fieldOf(variables.get(variable), fields)

          const value: unknown = quick ?? run(variables)
          if (!(value instanceof Optional)) return value
          return value.hasValue() ? value.value() : ABSENT
        } catch (error) {
          const isMissing = error instanceof EvaluationError && error.code === 'no_such_key'
          if (isMissing && waiting) throw waiting

          const summary = error instanceof EvaluationError ? error.summary : String(error)
          throw new Error(`${path.join('.')}: ${summary}`, { cause: error })
        }
      },
    }
  }
}

function fieldOf(variable: unknown, fields: readonly string[]): unknown {
  let value = variable
  for (const field of fields) {
    if (!isMap(value) || !Object.hasOwn(value, field)) return undefined

    value = value[field]
  }

  return value
}
