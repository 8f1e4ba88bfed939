/** Suspends and resumes tenants, and refuses writes that a tenant's state excludes. */
import { KeelsonError } from '@keelson/shared/errors'
import { type ObjectMeta, ROOT_TENANT, sameData, type VirtualMachine } from '@keelson/shared/model'
import {
  createDraft,
  deletingTenantOf,
  type StateView,
  suspensionOf,
  type Write,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseStillDeleting } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'
import { checkOwner, findTenant } from './tenant.ts'

const MAX_REASON_LENGTH = 200

/** Suspends a tenant. The suspension is in the status, so applying a manifest cannot end it. */
export function decideSuspendTenant(
  state: StateView,
  { name, reason, stamp, stopVms }: CommandOf<'SuspendTenant'>,
): Decision {
  if (reason.length > MAX_REASON_LENGTH || /\p{Cc}/u.test(reason)) {
    refuseField('reason', `must be one line of at most ${MAX_REASON_LENGTH} characters`)
  }

  if (name === ROOT_TENANT) refusePrecondition('the root tenant cannot be suspended')

  const tenant = findTenant(state, name)
  const before = tenant.status.suspension
  const suspension = { tenant: name, since: before?.since ?? stamp.now, reason, stopVms }
  const draft = createDraft(state, stamp)
  if (sameData(suspension, before)) return draft.decision({ name })

  draft.put('tenant', name, { ...tenant, status: { ...tenant.status, suspension } })

  const message = `${stopVms ? 'VMs stop' : 'VMs keep running'}${reason && `: ${reason}`}`
  draft.event('Normal', 'TenantSuspended', `tenant/${name}`, message)
  return draft.decision({ name })
}

/** Ends the tenant's own suspension. Descendants that were suspended separately stay suspended. */
export function decideResumeTenant(
  state: StateView,
  { name, stamp }: CommandOf<'ResumeTenant'>,
): Decision {
  const tenant = findTenant(state, name)
  const draft = createDraft(state, stamp)
  const suspendedTenant = suspensionOf(state, name)?.tenant
  if (suspendedTenant === undefined) return draft.decision({ name })

  if (suspendedTenant !== name) {
    refusePrecondition(
      `tenant "${name}" is suspended with its ancestor "${suspendedTenant}"`,
      `keelson tenant resume ${suspendedTenant}`,
    )
  }

  const { suspension: _, ...status } = tenant.status
  draft.put('tenant', name, { ...tenant, status })
  draft.event('Normal', 'TenantResumed', `tenant/${name}`, 'its suspension has ended')
  return draft.decision({ name })
}

/**
 * Refuses writes, from any caller, that create a resource in a tenant that does not exist or is
 * being deleted, or start a VM of a tenant that is suspended with `stopVms`.
 */
export function enforceTenantState(state: StateView, writes: readonly Write[]): void {
  for (const { id, kind, value } of writes) {
    if (value === undefined) continue
    if (kind === 'virtualMachine') refuseStartWhileSuspended(state, value)

    // The other checks apply only to new records, and not to operations.
    if (kind === 'operation' || state.table(kind).has(id)) continue

    const { meta } = value as { readonly meta?: ObjectMeta }
    if (meta?.tenant) checkOwner(state, meta.tenant)

    const tenantBeingDeleted = deletingTenantOf(state, kind === 'tenant' ? id : meta?.tenant)
    if (tenantBeingDeleted !== undefined) refuseStillDeleting('tenant', tenantBeingDeleted)
  }
}

/**
 * Throws FAILED_PRECONDITION if storing this VM record would start the VM while its tenant is
 * suspended with `stopVms`. VMs that Kubernetes manages are exempt.
 */
function refuseStartWhileSuspended(state: StateView, { meta, status }: VirtualMachine): void {
  const suspension = suspensionOf(state, meta.tenant)
  if (!suspension?.stopVms || meta.kubernetes) return

  // Compare with the stored record: a start either gives the VM a node or raises its start count.
  const { node: previousNode = '', starts: previousStarts = 0 } =
    state.virtualMachines.get(meta.name)?.status ?? {}

  const isNewlyPlaced = previousNode === '' && status.node !== ''
  const isStartRequested = (status.starts ?? 0) > previousStarts
  if (isNewlyPlaced || isStartRequested) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `VM "${meta.name}" cannot start: tenant "${suspension.tenant}" is suspended`,
      { reason: 'suspended', details: [`keelson tenant resume ${suspension.tenant}`] },
    )
  }
}
