/**
 * Builds the status conditions that say whether a Tenant is ready, or what blocks its setup or
 * deletion.
 */
import type { TenantSuspension } from '@keelson/shared/api'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { tenantObjectKey } from '../../cluster/index.ts'
import type { ConditionInput } from '../apps-group/index.ts'
import type { DomainConflict, Tenant } from './hierarchy.ts'
import { tenantLabel } from './namespace.ts'

/** The tenant has all that it should have. */
export const READY_CONDITION: ConditionInput = {
  type: 'Ready',
  status: 'True',
  reason: 'Kept',
  message: 'can be used',
}

function notReady(reason: string, message: string): ConditionInput {
  return { type: 'Ready', status: 'False', reason, message }
}

/** It is being deleted, which takes as long as something is in the way. */
export function deletionBlockedCondition(what: string): ConditionInput {
  return notReady('Deleting', `waits for ${what}`)
}

/** It was made where no tenant is. */
export function missingParentCondition({ metadata }: Tenant): ConditionInput {
  const [namespace, name] = tenantObjectKey(metadata.namespace!).split('/')
  return notReady(
    'ParentMissing',
    `namespace ${metadata.namespace} has no tenant: create Tenant ${name} in ${namespace} first`,
  )
}

/** A namespace with this name already exists. */
export function namespaceTakenCondition(namespace: string): ConditionInput {
  return notReady(
    'NamespaceTaken',
    `namespace ${namespace} is not managed by Keelson: to adopt it, kubectl label namespace ` +
      `${namespace} ${tenantLabel(namespace)}=`,
  )
}

/** Another tenant already has this domain. */
export function domainTakenCondition(
  host: string,
  { host: other, namespace }: DomainConflict,
): ConditionInput {
  const how = host === other ? 'is that of' : `overlaps with ${other} of`
  return notReady(
    'HostTaken',
    `host ${host} ${how} ${namespace}, which had it first: choose another spec.host`,
  )
}

/** Explains why the API server forbids the tenant's changes. */
export function suspendedCondition({ reason, tenant }: TenantSuspension): ConditionInput {
  const message =
    `tenant "${tenant}" is suspended${reason && ` (${reason})`}, ` +
    'and has read access until an administrator resumes it'

  return { type: 'Suspended', status: 'True', reason: 'Suspended', message }
}

/** Fields of Cozystack's Tenant that no component of the bundles implements. */
const IGNORED_FIELDS = ['computeplane', 'gateway', 'schedulingClass'] as const

/** What is accepted, and does nothing. */
export function ignoredFieldNotes({ spec }: Tenant): readonly ConditionInput[] {
  const facts: ConditionInput[] = []
  if (spec.isolated === false) {
    const message = 'isolated: false does nothing: tenants are always isolated'
    facts.push({ type: 'Isolated', status: 'True', reason: 'Always', message })
  }

  const ignored = IGNORED_FIELDS.filter((field) => spec[field])
  if (ignored.length > 0) {
    const message = ignored.map((field) => `spec.${field} does nothing`).join('; ')
    facts.push({ type: 'FieldsIgnored', status: 'True', reason: 'NoEffect', message })
  }

  return facts
}

const REFUSALS = [
  'ALREADY_EXISTS',
  'FAILED_PRECONDITION',
  'INVALID_ARGUMENT',
  'NOT_FOUND',
  'RESOURCE_EXHAUSTED',
] as const

/** What the coordinator does not accept, in its own words; raises what may heal by itself. */
export async function refusalCondition(
  work: Promise<unknown>,
): Promise<ConditionInput | undefined> {
  try {
    await work
    return undefined
  } catch (error) {
    if (!REFUSALS.some((code) => isCode(error, code))) throw error

    const { details } = KeelsonError.from(error)
    return notReady('Refused', [errorChain(error), ...details].join('; '))
  }
}
