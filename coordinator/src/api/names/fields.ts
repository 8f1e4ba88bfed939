/**
 * Lists the API message fields that name tenant-owned objects, and rewrites those names in a
 * message.
 */
import { AffinityTarget } from '@keelson/shared/api'
import type { DescField, DescMessage } from '@keelson/shared/fields'
import { OWNED_KINDS, ownedKindOf, type Reference, ref } from '../../kinds/index.ts'
import { DECLARED_FIELDS, type FieldTable, type Message, mergeFields } from '../tenancy/index.ts'

/** A name of one kind, or a subject such as "vm/web". */
export type NameUse = Reference | 'subject'

type Declaration = NameUse | ((message: Message) => Reference | undefined)

const VOLUME = ref('see', 'volume')
const VM = ref('see', 'virtualMachine')
const SUBJECT = { subject: 'subject' } as const

function byKindField({ kind: word }: Message): Reference | undefined {
  const kind = ownedKindOf(word as string)
  return kind && ref('see', kind)
}

function byAffinityTarget({ target }: Message): Reference | undefined {
  if (target === AffinityTarget.AFFINITY_TARGET_VOLUME) return VOLUME
  return target === AffinityTarget.AFFINITY_TARGET_VIRTUAL_MACHINE ? VM : undefined
}

/** The fields that kinds declare, and those of services that are about several kinds. */
export const NAME_FIELDS: FieldTable<Declaration> = mergeFields<Declaration>(DECLARED_FIELDS, {
  UpdateLabelsRequest: { name: byKindField },
  GetResourceReadingsRequest: { name: byKindField },
  CheckSpecRequest: { name: byKindField },
  AffinityRule: { names: byAffinityTarget },
  ListEventsRequest: { subject: 'subject', subjects: 'subject' },
  WatchEventsRequest: { subject: 'subject', subjects: 'subject' },
  Finding: { subjects: 'subject' },
  ToleranceGap: { subjects: 'subject' },
  ListOperationsRequest: SUBJECT,
  BackupCoverage: SUBJECT,
  DrainBlocker: SUBJECT,
  DrainStep: SUBJECT,
  Effect: SUBJECT,
  Event: SUBJECT,
  Impact: SUBJECT,
  Move: SUBJECT,
  Operation: SUBJECT,
  PlacementReport: SUBJECT,
  ScheduleFailure: SUBJECT,
  TraceStep: SUBJECT,
  Violation: SUBJECT,
})

/** `meta.name` of each tenant-owned resource, by message name. */
export const RESOURCE_NAMES: ReadonlyMap<string, Reference> = new Map(
  [...OWNED_KINDS.values()].map(({ kind, resource }) => [resource.message, ref('see', kind)]),
)

/** What a field of this message names, if anything. */
export function findNameUse(field: DescField, message: Message): NameUse | undefined {
  const declared = NAME_FIELDS[field.parent.name]?.[field.localName]
  return typeof declared === 'function' ? declared(message) : declared
}

const RELEVANT = new Map<DescMessage, readonly DescField[]>()

/** Whether a message can contain names, at any depth. */
export function hasNames(type: DescMessage): boolean {
  const types = new Set([type])
  for (const one of types) {
    if (RESOURCE_NAMES.has(one.name) || one.fields.some(isDeclared)) return true

    for (const { message } of one.fields) {
      if (message) types.add(message)
    }
  }

  return false
}

function isDeclared({ localName, parent }: DescField): boolean {
  return NAME_FIELDS[parent.name]?.[localName] !== undefined
}

function relevantFields(type: DescMessage): readonly DescField[] {
  const known = RELEVANT.get(type)
  if (known) return known

  const fields = type.fields.filter((field) =>
    field.message ? hasNames(field.message) : isDeclared(field),
  )

  RELEVANT.set(type, fields)
  return fields
}

/** Replacements for the fields of one message. */
export interface NameMapper {
  name(name: string, use: NameUse, field: DescField): string
  nested(type: DescMessage, message: Message): Message
}

/** The message with its non-empty names and nested messages replaced. It is copied on change. */
export function mapNames(type: DescMessage, message: Message, mapper: NameMapper): Message {
  let result = message
  for (const field of relevantFields(type)) {
    const { localName, oneof } = field
    const choice = oneof && (message[oneof.localName] as Message | undefined)
    const value = choice?.$case === localName ? choice.value : message[localName]
    const mapped = value && mapField(field, value, findNameUse(field, message), mapper)
    if (mapped === value) continue

    result = oneof
      ? { ...result, [oneof.localName]: { ...choice, value: mapped } }
      : { ...result, [localName]: mapped }
  }

  return result
}

function mapField(
  field: DescField,
  value: unknown,
  use: NameUse | undefined,
  mapper: NameMapper,
): unknown {
  if (Array.isArray(value)) {
    const mapped = value.map((item) => mapField(field, item, use, mapper))
    return mapped.every((item, index) => item === value[index]) ? value : mapped
  }

  if (field.message) return mapper.nested(field.message, value as Message)
  return use && value ? mapper.name(value as string, use, field) : value
}
