/** Parses the field conditions of list requests. `common.proto` defines the syntax. */

import type { Value } from '@keelson/shared/codec'
import { KeelsonError, suggestion } from '@keelson/shared/errors'
import { type FieldPath, type FieldType, fieldAt } from '@keelson/shared/fields'
import { parseSize } from '@keelson/shared/model'

const SIGNS = {
  '=': undefined,
  '!=': undefined,
  '>': (a, b) => a > b,
  '<': (a, b) => a < b,
  '>=': (a, b) => a >= b,
  '<=': (a, b) => a <= b,
} as const satisfies Readonly<Record<string, Compare | undefined>>

type Compare = (a: number, b: number) => boolean
type Test = (value: Value) => boolean

/** A condition in its parts: 'spec.pool!=fast'. */
interface Condition {
  readonly path: string
  readonly sign: keyof typeof SIGNS
  readonly value: string
}

/** A condition in its parts; INVALID_ARGUMENT for what is none. */
export function parseCondition(text: string): Condition {
  const [, path = '', sign = '', value = ''] = /^([^=!<>]+)(!=|>=|<=|=|>|<)(.*)$/s.exec(text) ?? []
  if (sign === '') {
    throw refusal(
      text,
      'is not a valid condition: expected a field, one of = != > < >= <=, and a value',
    )
  }

  return { path: path.trim(), sign: sign as Condition['sign'], value }
}

/** A field of a message such as "Volume", and what it has to have; INVALID_ARGUMENT for neither. */
export function buildFieldCondition(
  message: string,
  text: string,
): { readonly path: string; readonly field: FieldPath; readonly holds: Test } {
  const { path, sign, value } = parseCondition(text)
  try {
    const field = fieldAt(`keelson.v1.${message}`, path)
    const holds = ofAny(testOf(field, sign, value))
    return { path, field, holds: sign === '!=' ? (one) => !holds(one) : holds }
  } catch (error) {
    throw refusal(text, KeelsonError.from(error).message)
  }
}

function refusal(text: string, problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `where "${text}": ${problem}`)
}

/** An empty list is as good as an absent value. */
function ofAny(test: Test): Test {
  return (value) => (Array.isArray(value) && value.length > 0 ? value.some(test) : test(value))
}

function testOf(field: FieldPath, sign: Condition['sign'], text: string): Test {
  const compare = SIGNS[sign]
  const isEmpty: Test = (value) =>
    value === undefined ||
    (value === 0 && field.hidesZero) ||
    (typeof value === 'object' && Object.keys(value).length === 0)
  if (!compare) {
    const wanted = alternativesOf(text).map((one) => (one === '' ? undefined : read(field, one)))
    const values = new Set<Value>(wanted)
    return values.has(undefined)
      ? (one) => isEmpty(one) || values.has(one)
      : (one) => values.has(one)
  }

  if (!ORDERED.includes(field.type)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${sign} is for numbers and times, not for a ${field.type}`,
    )
  }

  const limit = read(field, text) as number
  return (value) => typeof value === 'number' && compare(value, limit)
}

const ORDERED: readonly FieldType[] = ['number', 'size', 'time']

/** "a|b" is a or b; "a\|b" is one value. */
function alternativesOf(text: string): string[] {
  const found = ['']
  for (const [part] of text.matchAll(/\\[\\|]|./gs)) {
    if (part === '|') found.push('')
    else found.push(found.pop()! + (part.length > 1 ? part[1] : part))
  }

  return found
}

/** Parses user input into the form that `createFieldReader` returns. */
function read({ numberOf, type, words }: FieldPath, text: string): string | number {
  const as = (number: number | undefined, what: string) => {
    if (number !== undefined && number >= 0) return number
    throw new KeelsonError('INVALID_ARGUMENT', `"${text}" is ${what}`)
  }

  switch (type) {
    case 'text':
      return text
    case 'word':
      return as(numberOf(text), `not a known value${suggestion(text, words)}`)
    case 'flag':
      return as(['false', 'true'].indexOf(text.toLowerCase()), 'not true or false')
    case 'size':
      return parseSize(text)
    case 'number':
      return as(text.trim() === '' ? undefined : Number(text), 'not a number')
    case 'time':
      return as(Date.parse(text), 'not a time such as 2026-05-01T13:37:00Z')
    case 'group':
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        'the field is an object: specify one of its fields',
      )
  }
}
