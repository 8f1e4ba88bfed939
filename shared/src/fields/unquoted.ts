/** Decides by a field's type whether an unquoted YAML value such as 1.10 is a number or text. */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { mapValues } from '../model/index.ts'
import { typeOf } from './contract.ts'

class Unquoted {
  readonly value: unknown
  readonly text: string

  constructor(value: unknown, text: string) {
    this.value = value
    this.text = text
  }

  toString(): string {
    return this.text
  }
}

/** Stands for a number or Boolean in a parsed document, until `resolveUnquoted` replaces it. */
export function unquoted(value: unknown, text: string): unknown {
  return new Unquoted(value, text)
}

/** The document with the typed text in the message's string fields, and YAML's values elsewhere. */
export function resolveUnquoted(message: string | undefined, document: unknown): unknown {
  return resolve(document, message === undefined ? undefined : typeOf(message), false)
}

function resolve(value: unknown, type: DescMessage | undefined, isText: boolean): unknown {
  if (value instanceof Unquoted) return isText ? value.text : value.value
  if (Array.isArray(value)) return value.map((item) => resolve(item, type, isText))
  if (!isMapping(value)) return value

  return mapValues(value, (inner, key) => {
    const field = type?.fields.find(({ jsonName, name }) => key === jsonName || key === name)
    return resolveField(field, inner)
  })
}

function resolveField(field: DescField | undefined, value: unknown): unknown {
  const resolveOne = (one: unknown): unknown =>
    resolve(one, field?.message, field?.scalar === ScalarType.STRING)

  return field?.fieldKind === 'map' && isMapping(value)
    ? mapValues(value, resolveOne)
    : resolveOne(value)
}

function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  )
}
