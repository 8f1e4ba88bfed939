/** Decodes JSON responses to domain values: restores omitted defaults and strips enum prefixes. */

/** A method of the API, as a browser calls it. */
export interface Method<Question, Answer> {
  /** "/keelson.v1.VolumeService/GetVolume". */
  readonly path: string
  readonly answer: () => Shape
  /** For the compiler only. */
  readonly types?: { readonly question: Question; readonly answer: Answer }
}

/** A moment: RFC 3339 in JSON, milliseconds since 1970 here. */
export const TIME = Symbol('time')
/** Data of others, as it is. */
export const PLAIN = Symbol('plain')

/** The fields of a message. */
export interface Shape {
  readonly [field: string]: FieldShape
}

/** A field: text, number and boolean by what they are when left out, a message by its shape. */
export type FieldShape =
  | string
  | number
  | boolean
  | typeof TIME
  | typeof PLAIN
  | (() => Shape)
  | WordShape
  | readonly [FieldShape]
  | { readonly mapOf: FieldShape }
  | { readonly maybe: FieldShape }
  | { readonly oneOf: Shape }
  | { readonly from: string; readonly as: FieldShape }

/** One of the words of an enum. */
interface WordShape {
  /** What all of its words begin with. */
  readonly after: string
  readonly inCapitals?: true
  readonly called?: Readonly<Record<string, string>>
  readonly unset?: string | number
}

type Json = Readonly<Record<string, unknown>>

/** The message of an answer. */
export function readMessage(shape: Shape, json: unknown): object {
  const message = (json ?? {}) as Json
  const fields: Record<string, unknown> = {}
  for (const [name, field] of Object.entries(shape)) {
    const value = readField(field, message, name)
    if (value !== undefined) fields[name] = value
  }

  return fields
}

function readField(shape: FieldShape, message: Json, name: string): unknown {
  if (typeof shape === 'object') {
    if ('from' in shape) return readField(shape.as, message, shape.from)
    if ('oneOf' in shape) return readChoice(shape.oneOf, message)

    if ('maybe' in shape) {
      return message[name] === undefined ? undefined : readValue(shape.maybe, message[name])
    }
  }

  return readValue(shape, message[name])
}

/** `{ "volume": … }` is `{ type: 'Volume', volume: … }`. */
function readChoice(cases: Shape, message: Json): unknown {
  const name = Object.keys(cases).find((one) => message[one] !== undefined)
  if (name === undefined) return undefined
  return { type: upperFirst(name), [name]: readValue(cases[name]!, message[name]) }
}

function readValue(shape: FieldShape, value: unknown): unknown {
  switch (typeof shape) {
    case 'function':
      return readMessage(shape(), value)
    case 'number':
      // Numbers of 64 bits come as text.
      return value === undefined ? shape : Number(value)
    case 'symbol':
      return shape === TIME ? Date.parse(String(value)) : value
    case 'object':
      return readGroup(shape, value)
    default:
      return value ?? shape
  }
}

function readGroup(shape: FieldShape & object, value: unknown): unknown {
  if (Array.isArray(shape)) {
    return ((value ?? []) as readonly unknown[]).map((item) =>
      readValue(shape[0] as FieldShape, item),
    )
  }

  if ('mapOf' in shape) {
    const entries = Object.entries((value ?? {}) as Json)
    return Object.fromEntries(entries.map(([key, item]) => [key, readValue(shape.mapOf, item)]))
  }

  return readWord(shape as WordShape, value as string | undefined)
}

function readWord({ after, called, inCapitals, unset }: WordShape, word: string | undefined) {
  if (word === undefined) return unset

  const own = called?.[word]
  if (own !== undefined) return own

  const rest = word.startsWith(after) ? word.slice(after.length) : word
  return inCapitals ? rest : rest.toLowerCase().split('_').map(upperFirst).join('')
}

function upperFirst(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}
