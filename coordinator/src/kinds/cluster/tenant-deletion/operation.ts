/**
 * Starts and runs the cascading deletion of a tenant. Each step lists the remaining resources
 * again, so no deletion is repeated.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, plural, ROOT_TENANT, subjectName } from '@keelson/shared/model'
import {
  keepWaiting,
  type OperationType,
  recordProgress,
  type StepResult,
  startOperation,
  type Wait,
} from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  type RecordTypes,
  type Stamp,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { refuseStillDeleting } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { findTenant } from '../tenant/tenant.ts'
import { type Blocker, blockersOf } from './blockers.ts'
import { decideDeleteItem } from './delete-item.ts'
import { type Item, inventoryOf } from './inventory.ts'

type TenantRecord = RecordTypes['tenant']

const MAX_SHOWN = 20
/** The maximum resources for which a step looks up the nodes that it waits for. */
const MAX_AWAITED = 100
/** Leaves space in the transaction for usage records and former names. */
const MAX_WRITES = 60
/** The stamp of a trial deletion, which is decided only to learn why it is refused. */
const PROBE_STAMP: Stamp = { now: 0, actor: 'controller/operations', uid: '' }

/**
 * Starts the operation that deletes a tenant with its descendants and all their resources. If any
 * resource is blocked from deletion, the request is refused and nothing is deleted. A repeated
 * request with the same options returns the running operation.
 */
export function decideDeleteTenantTree(
  state: StateView,
  { deleteBackups, force, name, stamp }: CommandOf<'DeleteTenantTree'>,
): Decision {
  if (name === ROOT_TENANT) refusePrecondition('the root tenant cannot be deleted')

  const tenant = findTenant(state, name)
  const draft = createDraft(state, stamp)
  const subject = `tenant/${name}`
  const running = state.runningOperation('TenantDelete', subject)?.meta.name
  if (running !== undefined) {
    if (tenant.deletion?.deleteBackups !== deleteBackups || tenant.deletion.force !== force) {
      refusePrecondition(
        `tenant "${name}" is being deleted with other options`,
        `to change them, first run: keelson operation cancel ${running}`,
      )
    }

    return draft.decision({ name, operation: running })
  }

  // Refuse while an ancestor or a descendant is being deleted.
  for (const [other, { deletion }] of state.table('tenant').entries()) {
    if (deletion && (isWithin(name, other) || isWithin(other, name))) {
      refuseStillDeleting('tenant', other)
    }
  }

  const items = inventoryOf(state, name)
  refuseBlocked(name, blockersOf(state, name, items, force))
  draft.put('tenant', name, {
    ...tenant,
    meta: { ...tenant.meta, deletionRequestedAt: stamp.now },
    deletion: { deleteBackups, force, total: items.length },
  })

  const message = `its backups are ${deleteBackups ? 'deleted too' : 'kept'}`
  draft.event('Normal', 'TenantDeleting', subject, message)
  return draft.decision({
    name,
    operation: startOperation(draft, 'TenantDelete', subject, message),
  })
}

/** Throws FAILED_PRECONDITION, with remedies, if anything blocks the named tenant's deletion. */
function refuseBlocked(name: string, blockers: readonly Blocker[]): void {
  const [first] = blockers
  if (!first) return

  const more = blockers.length > 1 ? ` (and ${blockers.length - 1} more)` : ''
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `tenant "${name}" cannot be deleted: ${first.problem}${more}`,
    {
      reason: blockers.some(({ isProtected }) => isProtected) ? 'protected' : 'in-use',
      details: blockers.slice(0, MAX_SHOWN).map(({ problem, remedy }) => `${problem}: ${remedy}`),
    },
  )
}

/** The state machine. It never gives up on a lost node, which may still run a VM or hold data. */
export const tenantDelete: OperationType<TenantRecord, 'Deleting'> = {
  kind: 'TenantDelete',
  find: (draft, operation) => draft.get('tenant', subjectName(operation)),
  put: (draft, tenant) => draft.put('tenant', tenant.meta.name, tenant),
  stageOf: () => 'Deleting',
  stages: { Deleting: { Succeeded: finish, Cancelled: cancel } },
  claims: () => [],
  waitingFor,
  onNodeLost: { Deleting: keepWaiting },
  /**
   * Starts deleting the next group of resources unless any is blocked, and records the progress.
   */
  advance(draft, tenant, operation) {
    const { force, total } = tenant.deletion!
    const items = inventoryOf(draft.state, tenant.meta.name)
    if (blockersOf(draft.state, tenant.meta.name, items, force).length === 0) {
      deleteItems(draft, tenant, currentWave(items).filter(isNotYetDeleting))
    }

    recordProgress(draft, operation.meta.name, {
      message: `${plural(items.length, 'resource')} left`,
      progressPercent: Math.floor(100 * (1 - items.length / total)),
    })
  },
}

const isNotYetDeleting = ({ meta }: Item): boolean => meta.deletionRequestedAt === undefined

/**
 * The items to delete next. Items are deleted in groups (waves), each after the previous group is
 * gone. `items` is sorted by wave, so the first item belongs to the current wave.
 */
function currentWave(items: readonly Item[]): readonly Item[] {
  return items.filter(({ wave }) => wave === items[0]!.wave)
}

/**
 * The final step of a tenant's deletion: removes the tenant's own record once nothing else is left.
 * Returns undefined, meaning not finished, while that record still exists.
 */
function finish(draft: Draft, tenant: TenantRecord): StepResult<TenantRecord> {
  const items = inventoryOf(draft.state, tenant.meta.name)
  const isOnlyTenantLeft = items.length === 1
  if (isOnlyTenantLeft) deleteItems(draft, tenant, items)
  return draft.get('tenant', tenant.meta.name) ? undefined : [tenant, 'deleted']
}

/** Cancels a tenant's deletion by clearing its deletion markers. Deleted resources stay deleted. */
function cancel(
  _: Draft,
  { deletion: _deletion, ...tenant }: TenantRecord,
): StepResult<TenantRecord> {
  const { deletionRequestedAt: _requestedAt, ...meta } = tenant.meta
  return [{ ...tenant, meta }]
}

/** Deletes as many items as fit in the transaction. Refused items are retried in the next step. */
function deleteItems(draft: Draft, tenant: TenantRecord, items: readonly Item[]): void {
  let writeCount = 0
  for (const item of items) {
    // An earlier deletion in this transaction may have removed the item too.
    if (!draft.get(item.kind, item.meta.name)) continue

    // Try the deletion on the stored state first, to learn whether it is allowed and how many
    // writes it takes. The first deletion is exempt from the limit, so that every step advances.
    const trial = tryDelete(draft.state, draft.stamp, tenant, item)
    if (trial instanceof KeelsonError) continue
    if (writeCount > 0 && writeCount + trial.writes.length > MAX_WRITES) return

    writeCount += trial.writes.length

    // Decide the deletion again on top of the draft, because earlier deletions in this loop may
    // have changed the same records. If it is refused now, it adds no writes.
    includeDecision(draft, (state) => {
      const result = tryDelete(state, draft.stamp, tenant, item)
      return result instanceof KeelsonError ? { ...trial, writes: [] } : result
    })
  }
}

/**
 * Decides the deletion of one resource of a tenant that is being deleted. A refusal is returned as
 * an error instead of being thrown.
 */
function tryDelete(
  state: StateView,
  stamp: Stamp,
  tenant: TenantRecord,
  item: Item,
): Decision | KeelsonError {
  try {
    return decideDeleteItem(state, stamp, item, tenant.deletion!)
  } catch (error) {
    if (error instanceof KeelsonError) return error
    throw error
  }
}

/**
 * Lists the things that a tenant's deletion is waiting for: an administrator who must remove a
 * blocker, or else the deletions in progress, or else a resource whose deletion is refused.
 */
function waitingFor(state: StateView, tenant: TenantRecord): readonly Wait[] {
  const { name } = tenant.meta
  const items = inventoryOf(state, name)
  const [blocker] = blockersOf(state, name, items, tenant.deletion!.force)
  if (blocker) {
    return [{ reason: `an administrator, because ${blocker.problem}`, remedy: blocker.remedy }]
  }

  // Resources are deleted in waves, so that none is deleted before the resources that use it.
  const wave = currentWave(items)

  // A tenant's own deletion mark comes from this operation, and waits for no node.
  const deleting = wave.filter(
    (item) => item.kind !== 'tenant' && item.meta.deletionRequestedAt !== undefined,
  )
  if (deleting.length > 0) {
    return deleting.slice(0, MAX_AWAITED).flatMap((item) => waitsForNodes(state, item))
  }

  // No deletion is in progress. Try the next one without applying it, to learn why it is refused.
  const refusal = tryDelete(state, PROBE_STAMP, tenant, wave[0]!)
  if (!(refusal instanceof KeelsonError)) return []

  const remedy = [refusal.message, ...refusal.details].join('; ')
  return [{ reason: `the deletion of ${wave[0]!.subject}`, remedy }]
}

/**
 * One wait for each node that must confirm the item's deletion, or a single wait without a node.
 */
function waitsForNodes(state: StateView, item: Item): readonly Wait[] {
  const reason = `the deletion of ${item.subject}`
  const nodes = nodesOf(state, item)
  return nodes.length > 0 ? nodes.map((node) => ({ reason, node })) : [{ reason }]
}

/** The nodes that have to confirm the deletion of an item. */
function nodesOf(state: StateView, { kind, meta: { name, uid } }: Item): readonly string[] {
  if (kind === 'volume' || kind === 'snapshot') {
    return state
      .table(kind)
      .get(name)!
      .status.replicas.map(({ node }) => node)
  }

  if (kind === 'image') {
    return state
      .table(kind)
      .get(name)!
      .status.copies.flatMap(({ volume }) => state.volumes.get(volume)?.status.replicas ?? [])
      .map(({ node }) => node)
  }

  // Other resources, such as VMs and networks, have an assignment record for each of their nodes.
  return [...state.table('hostItem').values()]
    .filter((assignment) => assignment.uid === uid)
    .map(({ node }) => node)
}
