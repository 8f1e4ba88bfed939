/** The access levels that a field of a tenant's request can require: see, use and own. */
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, sameData } from '@keelson/shared/model'
import { found } from '../../kinds/index.ts'
import type { Reach } from './reach.ts'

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
  readonly reach: Reach
}

/** Raises if the tenant may not send this value. */
export type FieldRule = (field: Field) => void

/** Kinds that tenants own, as errors name them. */
const NOUNS = {
  loadBalancer: 'load-balancer',
  network: 'network',
  router: 'router',
  securityGroup: 'security-group',
  snapshot: 'snapshot',
  virtualMachine: 'VM',
  volume: 'volume',
} as const

/** A kind that tenants own. */
export type OwnedKind = keyof typeof NOUNS

/** Whether tenants own records of this kind. */
export function isOwnedKind(kind: string): kind is OwnedKind {
  return Object.hasOwn(NOUNS, kind)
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
export function use(kind: OwnedKind): FieldRule {
  return (field) => {
    for (const name of addedNames(field))
      found(field.reach.part.table(kind).get(name), NOUNS[kind], name)
  }
}

/** Whether an object belongs to the tenant's tree. Only networks can be visible and not owned. */
export function owns({ part, tenant }: Reach, kind: OwnedKind, name: string): boolean {
  const record = part.table(kind).get(name)
  return record !== undefined && (kind !== 'network' || isWithin(record.meta.tenant ?? '', tenant))
}

/** The object belongs to the tenant's tree. */
export function own(kind: OwnedKind): FieldRule {
  return (field) => {
    use(kind)(field)
    for (const name of addedNames(field))
      if (!owns(field.reach, kind, name))
        deny(
          field,
          `may use ${NOUNS[kind]} "${name}" but does not own it`,
          'ask its owner, or create your own',
        )
  }
}

/** The tenant itself or one of its descendants. */
export const ownTenant: FieldRule = (field) => {
  for (const name of addedNames(field))
    if (!isWithin(name, field.reach.tenant))
      deny(field, `cannot name tenant "${name}", which is not one of its descendants`)
}

/** Raises ALREADY_EXISTS and reveals nothing about the object that has the name. */
export function refuseTakenName(kind: OwnedKind, name: string): never {
  throw new KeelsonError('ALREADY_EXISTS', `the ${NOUNS[kind]} name "${name}" is taken`, {
    details: ['names are unique in the whole cluster: choose another'],
  })
}

/** The name of a new object. It may be one of the tenant's own, so that creates can be retried. */
export function newName(kind: OwnedKind): FieldRule {
  return (field) => {
    const { reach } = field
    for (const name of addedNames(field))
      if (reach.whole.table(kind).has(name) && !owns(reach, kind, name)) refuseTakenName(kind, name)
  }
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
