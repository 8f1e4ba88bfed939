/**
 * Sends one API call planned from a manifest, and retries a version conflict unless someone else
 * changed the spec.
 */
import { contractOf, messagesOf } from '@keelson/shared/contract'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Values } from '../resource/index.ts'
import type { Session } from '../verb/index.ts'
import { diffSpecs } from './compare.ts'
import { getResource, type StoredResource } from './locate.ts'
import { type Plan, subjectId } from './plan.ts'
import type { Step } from './steps.ts'

const MAX_ATTEMPTS = 5

/** Returns the resource in the response, if any. ABORTED if another user changed the spec. */
export async function sendStep(session: Session, step: Step, dryRun: boolean): Promise<unknown> {
  const { effect, method, plan, request } = step
  const client = await session.client()
  for (let attempt = 1; ; attempt++) {
    const expectedResourceVersion = effect === 'replace' ? await currentVersion(session, plan) : 0n
    const json = { ...request, dryRun, expectedResourceVersion }
    try {
      const answer = await client.call(method, messagesOf(method).request.fromJSON(json))
      const item = (answer as Record<string, StoredResource>)[
        contractOf(plan.definition.resource).item
      ]
      if (!item || !plan.definition.isTenantOwned || !subjectId(plan).includes('/')) return item

      // The short name in the response may mean another resource after a later step.
      return { ...item, meta: { ...item.meta, name: subjectId(plan) } }
    } catch (error) {
      if (effect !== 'replace' || !isCode(error, 'ABORTED') || attempt === MAX_ATTEMPTS) throw error
    }
  }
}

/** Status reports and earlier steps raise the version too; only another spec is a conflict. */
async function currentVersion(session: Session, plan: Plan): Promise<bigint> {
  const found = await getResource(session, plan.definition, subjectId(plan))
  if (!found?.meta) throw new KeelsonError('NOT_FOUND', `${plan.subject} does not exist`)

  const { spec = {} } = contractOf(plan.definition.resource).message.toJSON(found) as Values

  // A reference gains its tenant when an earlier step creates a namesake.
  const { generation, uid } = plan.storedMeta ?? {}
  const isUnchanged =
    plan.definition.isTenantOwned && found.meta.uid === uid && found.meta.generation === generation
  if (
    plan.action === 'create' ||
    isUnchanged ||
    diffSpecs(plan.stored, spec, 'spec').length === 0
  ) {
    return found.meta.resourceVersion
  }

  throw new KeelsonError('ABORTED', `${plan.subject} was changed by another client`, {
    details: ['review the change with keelson diff, then apply again'],
  })
}
