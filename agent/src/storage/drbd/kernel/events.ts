/**
 * Parses `drbdsetup events2` lines, such as `change device name:data volume:0 disk:UpToDate`. DRBD
 * 8.4 and 9 share the grammar; 9 has more fields. Pure.
 */

/** The object types that are tracked. Events about other types are ignored. */
export type EventObject = 'resource' | 'device' | 'connection' | 'path' | 'peer-device'

/** One parsed line of `drbdsetup events2`. */
export type DrbdEvent =
  /** The end of the initial state dump. */
  | { readonly kind: 'complete' }
  | {
      readonly kind: 'exists' | 'create' | 'change' | 'destroy'
      readonly object: EventObject
      readonly resource: string
      readonly fields: Fields
    }
  | { readonly kind: 'rename'; readonly resource: string; readonly newName: string }
  /** The kernel calls a handler, such as `split-brain`. */
  | { readonly kind: 'call'; readonly resource: string; readonly helper: string }
  /** A jump in the kernel's sequence numbers; negative when a late event arrives. */
  | { readonly kind: 'skipped'; readonly count: number }
  /** A valid event that the driver does not need. */
  | { readonly kind: 'other' }

/** An event's values by name. A `change` event has only the fields that may have changed. */
export type Fields = Readonly<Record<string, string>>

const TIMESTAMP = /^\d{4}-\d\d-\d\dT\S+ /
const STATE_KINDS: ReadonlySet<string> = new Set(['exists', 'create', 'change', 'destroy'])
const OBJECTS: ReadonlySet<string> = new Set([
  'resource',
  'device',
  'connection',
  'path',
  'peer-device',
])

/**
 * Parses one line of `drbdsetup events2`, which has the form `KIND OBJECT name:value…`. Returns
 * undefined for a malformed line.
 */
export function parseEvent(line: string): DrbdEvent | undefined {
  const [kind = '', object = '', ...words] = line.replace(TIMESTAMP, '').trimEnd().split(' ')
  // `exists -` ends the initial state dump, and `- skipped N` reports a gap in the events.
  if (kind === 'exists' && object === '-') return { kind: 'complete' }
  if (kind === '-' && object === 'skipped') return { kind: 'skipped', count: Number(words[0]) }
  if (!STATE_KINDS.has(kind) && !['rename', 'call', 'response'].includes(kind)) return undefined

  const fields = parseFields(words)
  const resource = fields?.name
  if (fields === undefined || resource === undefined || object === '') return undefined
  if (kind === 'call') return { kind, resource, helper: fields.helper ?? '' }

  if (kind === 'rename') {
    const newName = fields.new_name
    return newName === undefined ? undefined : { kind, resource, newName }
  }

  if (kind === 'response' || !OBJECTS.has(object)) return { kind: 'other' }

  // The remaining kinds report an object's state, and all have the same shape as `exists`.
  return { kind: kind as 'exists', object: object as EventObject, resource, fields }
}

/** Fields as `name:value`; only the first colon counts, because addresses have more. */
function parseFields(words: readonly string[]): Fields | undefined {
  const fields: Record<string, string> = {}
  for (const word of words) {
    const colon = word.indexOf(':')
    if (colon <= 0) return undefined

    fields[word.slice(0, colon)] = word.slice(colon + 1)
  }

  return fields
}
