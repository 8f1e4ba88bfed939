/**
 * Resolves a JSON path, such as "status.replicas.node", to a field of a protobuf message and its
 * type.
 */
import { type DescEnum, type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'
import { KeelsonError, suggestion } from '../errors/index.ts'
import { fieldJsonName, shortEnumName, typeOf } from './contract.ts'

/** One step of the way into a generated message. */
export interface FieldStep {
  readonly name: string
  /** The field that has to be the one chosen there; absent for what is no choice. */
  readonly choice?: string
  /** It is a key that users chose, and no field. */
  readonly isKey?: true
}

/** What stands in a field. A group has fields itself. */
export type FieldType = 'text' | 'number' | 'size' | 'time' | 'flag' | 'word' | 'group'

/** A field of a message. */
export interface FieldPath {
  /** The way there; lists on it stand for each of their entries. */
  readonly steps: readonly FieldStep[]
  readonly type: FieldType
  /** JSON leaves its zero out, so that 0 is as good as absent. */
  readonly hidesZero: boolean
  /** Number of a word in the contract, in any case; undefined for none of an enum's words. */
  numberOf(word: string): number | undefined
  /** Words there are, in the order of the contract. */
  readonly words: readonly string[]
}

const NO_WORDS = { words: [], numberOf: () => undefined } as const

/**
 * The field of a message such as "keelson.v1.Volume" that a path leads to; INVALID_ARGUMENT names
 * the nearest: 'status.repicas is not known; did you mean "replicas"?'.
 */
export function fieldAt(message: string, path: string): FieldPath {
  const parts = path.split('.')
  const steps: FieldStep[] = []
  let type: DescMessage | undefined = typeOf(message)
  let field: DescField | undefined
  for (let at = 0; at < parts.length; at++) {
    const key = parts[at]!
    const here = parts.slice(0, at + 1).join('.')
    if (!type) throw unknown(`${here} is not known: ${parts[at - 1]} has no fields`)

    field = type.fields.find((one) => one.jsonName === key)

    if (!field) {
      throw unknown(`${here} is not known${suggestion(key, type.fields.map(fieldJsonName))}`)
    }

    steps.push(stepTo(field))
    type = field.message

    if (field.fieldKind === 'list' && /^\d+$/.test(parts[at + 1] ?? '')) {
      steps.push({ name: parts[++at]! })
    }

    // Keys may have dots, and plain data any fields.
    const rest = parts.slice(at + 1)
    if (field.fieldKind === 'map' && rest.length > 0) {
      return { ...leafOf(field), steps: [...steps, { name: rest.join('.'), isKey: true }] }
    }

    if (type?.typeName === 'google.protobuf.Struct' && rest.length > 0) {
      const free = rest.map((name) => ({ name, isKey: true }) as const)
      return { ...NO_WORDS, type: 'text', hidesZero: false, steps: [...steps, ...free] }
    }

    if (type?.typeName === 'google.protobuf.Timestamp') type = undefined
  }

  return { ...(field?.fieldKind === 'map' ? GROUP : leafOf(field!)), steps }
}

/** Paths of all fields that have a value, in the order of the contract. */
export function pathsOf(message: string): readonly string[] {
  return below(typeOf(message), [])
}

function below(type: DescMessage, above: readonly DescMessage[]): string[] {
  return type.fields.flatMap(({ fieldKind, jsonName, message }) => {
    if (!message || fieldKind === 'map' || message.typeName.startsWith('google.')) return [jsonName]
    if (above.includes(message)) return []
    return below(message, [...above, type]).map((path) => `${jsonName}.${path}`)
  })
}

const GROUP = { ...NO_WORDS, type: 'group', hidesZero: false } as const

function stepTo({ jsonName, oneof }: DescField): FieldStep {
  return oneof ? { name: oneof.localName, choice: jsonName } : { name: jsonName }
}

function leafOf(field: DescField): Omit<FieldPath, 'steps'> {
  const isOne = field.fieldKind === 'scalar' || field.fieldKind === 'enum'
  const hidesZero = isOne && field.presence === FeatureSet_FieldPresence.IMPLICIT
  if (field.enum) return { ...wordsOf(field.enum), type: 'word', hidesZero }

  if (field.message?.typeName === 'google.protobuf.Timestamp') {
    return { ...NO_WORDS, type: 'time', hidesZero }
  }

  return field.message ? GROUP : { ...NO_WORDS, type: scalarType(field), hidesZero }
}

function scalarType({ name, scalar }: DescField): FieldType {
  if (scalar === ScalarType.BOOL) return 'flag'
  if (scalar === ScalarType.STRING || scalar === ScalarType.BYTES) return 'text'
  return name.endsWith('_bytes') ? 'size' : 'number'
}

function wordsOf(type: DescEnum): Pick<FieldPath, 'words' | 'numberOf'> {
  const values = type.values.filter(({ number }) => number !== 0)
  const plain = (word: string) => word.toLowerCase().replace(/[-_]/g, '')
  const numbers = new Map(
    values.flatMap(({ name, number }) => [
      [plain(shortEnumName(type, name)), number],
      [plain(name), number],
    ]),
  )

  return {
    words: values.map(({ name }) => shortEnumName(type, name)),
    numberOf: (word) => numbers.get(plain(word)),
  }
}

function unknown(problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', problem)
}
