/** Writes the status and conditions of Cozystack-compatible objects. */
import { sameData } from '@keelson/shared/model'
import { type KubeObject, keyOf, type ObjectKind } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'

/** A condition without its transition time. */
export interface ConditionInput {
  /** Name in CamelCase, such as "Ready". */
  readonly type: string
  readonly status: 'False' | 'True' | 'Unknown'
  /** Why, as one word in CamelCase. */
  readonly reason: string
  /** Why, with numbers and what helps. */
  readonly message: string
}

/** A condition as stored on an object. */
export interface Condition extends ConditionInput {
  readonly lastTransitionTime: string
  readonly observedGeneration?: number
}

/** An object with the status that all of the group have. */
export interface AppObject extends KubeObject {
  readonly status?: {
    readonly conditions?: readonly Condition[]
    readonly observedGeneration?: number
    readonly [field: string]: unknown
  }
}

/** The condition `Warning`, if there are any warnings. */
export function warningConditions(warnings: readonly string[]): readonly ConditionInput[] {
  if (warnings.length === 0) return []
  return [
    { type: 'Warning', status: 'True', reason: 'NeedsAttention', message: warnings.join('; ') },
  ]
}

/** The status that an object should have. Unchanged conditions keep their transition time. */
export function buildObjectStatus(
  { metadata, status = {} }: AppObject,
  facts: readonly ConditionInput[],
  fields: Readonly<Record<string, unknown>>,
  now: number,
): NonNullable<AppObject['status']> {
  const { generation: observedGeneration = 0 } = metadata
  const time = `${new Date(now).toISOString().slice(0, 19)}Z`
  const conditions = facts.map((fact): Condition => {
    const before = status.conditions?.find(({ type }) => type === fact.type)
    const isSame = before?.status === fact.status
    const lastTransitionTime = isSame ? before.lastTransitionTime : time
    return { ...fact, lastTransitionTime, observedGeneration }
  })

  return { ...fields, conditions, observedGeneration }
}

/** Replaces all conditions and sets other status fields. A null field is removed. */
export async function updateObjectStatus(
  { api, now }: Pick<ControllerContext, 'api' | 'now'>,
  kind: ObjectKind,
  object: AppObject,
  facts: readonly ConditionInput[],
  fields: Readonly<Record<string, unknown>> = {},
): Promise<void> {
  const status = buildObjectStatus(object, facts, fields, now())
  const isTold = Object.entries(status).every(([field, value]) =>
    sameData(object.status?.[field] ?? null, value),
  )
  if (!isTold) await api.patch(kind, keyOf(object), { status }, 'status')
}
