/**
 * Defines the rules that authorize one field of a tenant's request. A field that names an object
 * can require that the tenant may see it, may use it or owns it.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, sameData } from '@keelson/shared/model'
import {
  type NamedKind,
  OWNED_KINDS,
  ownerOf,
  type Reference,
  requireFound,
} from '../../kinds/index.ts'
import type { TenantScope } from './scope.ts'

/** A decoded protobuf message. */
export type Message = Readonly<Record<string, unknown>>

/** One field of a request. */
export interface Field {
  /** Such as "spec.disks[0].volume". */
  readonly path: string
  readonly value: unknown
  /** The value that an update replaces. */
  readonly storedValue: unknown
  /** The message that contains the field. */
  readonly message: Message
  /** The message that an update replaces. */
  readonly stored: Message | undefined
  readonly request: Message
  readonly reach: TenantScope
}

/** Raises if the tenant may not send this value. */
export type FieldRule = (field: Field) => void

function nounOf(kind: NamedKind): string {
  return OWNED_KINDS.get(kind)?.noun ?? kind
}

/** Raises PERMISSION_DENIED. */
export function deny({ path, reach }: Field, problem: string, ...details: string[]): never {
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `${path}: a token of tenant "${reach.tenant}" ${problem}`,
    { details },
  )
}

/** Whether a field has its default value. */
export function isUnset(value: unknown): boolean {
  return typeof value === 'object' ? Object.keys(value ?? {}).length === 0 : !value
}

/** Whether the request differs from the stored record, or from the default if there is none. */
export function isChanged({ storedValue, value }: Field): boolean {
  return !(isUnset(value) && isUnset(storedValue)) && !sameData(value, storedValue)
}

/** Names that the request adds. Stored ones stay valid: an administrator may have set them. */
function addedNames({ storedValue = [], value = [] }: Field): readonly string[] {
  const stored = new Set([storedValue].flat())
  return [value].flat().filter((name) => name !== '' && !stored.has(name)) as string[]
}

/** The field refers to no object. */
export const plain: FieldRule = () => undefined

/** The handler resolves the name in the tenant's view, or in a catalogue that all tenants see. */
export const see: FieldRule = plain

/** The method's own rule in `rules.ts` checks the field. */
export const checkedByMethod: FieldRule = plain

/** The object belongs to the tenant's tree or is shared with it. */
export function use(kind: NamedKind): FieldRule {
  return (field) => {
    for (const name of addedNames(field)) {
      requireFound(field.reach.part.table(kind).get(name), nounOf(kind), name)
    }
  }
}

/** Whether an object belongs to the tenant's tree. */
export function owns({ part, tenant }: TenantScope, kind: NamedKind, name: string): boolean {
  const record = part.table(kind).get(name)
  return record !== undefined && isWithin(ownerOf(part, kind, record), tenant)
}

/** The object belongs to the tenant's tree. */
export function own(kind: NamedKind): FieldRule {
  return (field) => {
    use(kind)(field)

    for (const name of addedNames(field)) {
      if (!owns(field.reach, kind, name)) {
        deny(
          field,
          `may use ${nounOf(kind)} "${name}" but does not own it`,
          'ask its owner, or create your own',
        )
      }
    }
  }
}

/** The tenant itself or one of its descendants. */
export const ownTenant: FieldRule = (field) => {
  for (const name of addedNames(field)) {
    if (!isWithin(name, field.reach.tenant)) {
      deny(field, `cannot name tenant "${name}", which is not one of its descendants`)
    }
  }
}

/** Raises ALREADY_EXISTS and reveals nothing about the object that has the name. */
export function refuseTakenName(kind: NamedKind, name: string, why: string): never {
  throw new KeelsonError('ALREADY_EXISTS', `the ${nounOf(kind)} name "${name}" is taken`, {
    details: [`${why}: choose another name`],
  })
}

/** The rule for a field that a kind declares. */
export function declaredRule({ access, kind }: Reference): FieldRule {
  // A new name is in the tenant's own scope, so it can collide with no other tenant's.
  if (access === 'new') return plain
  return access === 'see' || access === 'filter' ? see : { own, use }[access](kind)
}

/** A tenant can neither set the field nor change what an administrator has set. */
export function reserved(problem: string, ...details: string[]): FieldRule {
  return (field) => {
    if (isChanged(field)) deny(field, problem, ...details)
  }
}

/** The rule for fields that have no other. */
export const administratorOnly: FieldRule = reserved(
  'cannot set this field',
  'ask a cluster administrator',
)

/** Applies a rule unless the field has its default value. */
export function ifSet(rule: FieldRule): FieldRule {
  return (field) => {
    if (!isUnset(field.value)) rule(field)
  }
}
