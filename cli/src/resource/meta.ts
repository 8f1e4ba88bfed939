/** Formats the metadata and conditions that every resource has. */
import {
  type Condition,
  conditionStatusToJSON,
  type ObjectMeta,
  type WatchType,
  watchTypeToJSON,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import {
  age,
  type Column,
  type Description,
  enumLabel,
  type Field,
  labels,
  timeAndAge,
} from '../output/index.ts'

/** Fields that say which resource it is; those of its life come with `lifeFields`. */
export function identityFields(meta: ObjectMeta | undefined): Field[] {
  return [
    ['Name', meta?.name ?? ''],
    ['Uid', meta?.uid ?? ''],
    ['Tenant', meta?.tenant ?? ''],
    ['Managed in Kubernetes', objectOf(meta)],
    ['Labels', labels(meta?.labels)],
  ]
}

/** "VMInstance tenant-shop/web"; empty for what is changed here. */
function objectOf(meta: ObjectMeta | undefined): string {
  if (!meta?.kubernetes) return ''

  const { kind, name, namespace } = meta.kubernetes
  return `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`
}

/** When it was made, and when its deletion was asked for. */
export function lifeFields(meta: ObjectMeta | undefined, nowMs: number): Field[] {
  return [
    ['Created', timeAndAge(meta?.createdAt, nowMs)],
    ['Deletion requested', timeAndAge(meta?.deletionRequestedAt, nowMs), 'warning'],
  ]
}

/** Columns that every listing ends with. */
export function metaColumns<T extends { readonly meta?: ObjectMeta | undefined }>(
  nowMs: number,
): Column<T>[] {
  return [
    { title: 'AGE', cell: ({ meta }) => age(meta?.createdAt, nowMs) },
    { title: 'LABELS', cell: ({ meta }) => labels(meta?.labels), wide: true },
    { title: 'UID', cell: ({ meta }) => meta?.uid ?? '', wide: true },
  ]
}

/** A table of conditions, if there are any. */
export function describeConditions(
  to: Description,
  conditions: readonly Condition[],
  nowMs: number,
): void {
  const columns: Column<Condition>[] = [
    { title: 'TYPE', cell: ({ type }) => type },
    {
      title: 'STATUS',
      cell: ({ status }) => enumLabel(conditionStatusToJSON(status), 'CONDITION_STATUS_'),
    },
    { title: 'SINCE', cell: ({ lastTransitionAt }) => age(lastTransitionAt, nowMs) },
    { title: 'REASON', cell: ({ reason }) => reason },
    { title: 'MESSAGE', cell: ({ message }) => message },
  ]

  to.section('Conditions:', (inner) => inner.table(columns, conditions))
}

/** A watch event's type as text. */
export function formatChangeType(type: WatchType): string {
  return enumLabel(watchTypeToJSON(type), 'WATCH_TYPE_')
}

/** A message that a well-formed answer has; INTERNAL without it. */
export function requireResponseField<T>(message: T | undefined, what: string): T {
  if (message !== undefined) return message
  throw new KeelsonError('INTERNAL', `the coordinator's response has no ${what}`)
}
