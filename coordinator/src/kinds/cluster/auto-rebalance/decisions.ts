/** Starts an automatic move, and records why one is only suggested or is not possible. */
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVm } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { migrateVm } from '../../vms/vm/migration.ts'
import { SETTINGS } from '../setting/settings.ts'
import { mayMoveAutomatically, recordMove, whyOnHold } from './limits.ts'

/** A live migration that relieves an overloaded node. */
export interface AutomaticMove {
  readonly name: string
  readonly fromNode: string
  readonly toNode: string
  readonly explanation: string
}

/**
 * Starts a live migration that automatic rebalancing has planned. Throws FAILED_PRECONDITION if the
 * move is no longer allowed, or if it would break a failover capacity guarantee.
 */
export function decideAutomaticMove(
  state: StateView,
  { dryRun, explanation, fromNode, name, stamp, toNode }: CommandOf<'StartAutomaticMove'>,
): Decision {
  if (!dryRun && SETTINGS.rebalanceMode.read(state) !== 'apply') {
    refusePrecondition('automatic rebalancing has been turned off')
  }

  const holdReason = whyOnHold(state, stamp.now)
  if (holdReason) refusePrecondition(holdReason)

  const vm = findVm(state, name)
  if (vm.status.node !== fromNode || !mayMoveAutomatically(state, vm, stamp.now)) {
    refusePrecondition(`VM "${name}" has changed since the move was planned`)
  }

  const draft = createDraft(state, stamp)

  // The event is on the node, because an event on the VM would show node load to the VM's tenant.
  draft.event('Normal', 'RebalanceMove', `node/${fromNode}`, explanation)
  migrateVm(draft, { name, stamp, toNode })
  recordMove(draft, vm)

  // A guarantee in warn-only mode lets a migration pass with a warning event. That is enough for a
  // user's migration, but an automatic move is refused if it causes such a warning.
  const decision = draft.decision({ name })
  for (const { kind, value } of decision.writes) {
    if (kind === 'event' && value?.reason === 'GuaranteeWarning') {
      refusePrecondition(`with VM "${name}" on ${toNode}, ${value.message}`)
    }
  }

  return decision
}

/** Emits an event about an overloaded node. */
export function decideRebalanceNotice(
  state: StateView,
  { message, node, reason, stamp }: CommandOf<'RecordRebalanceNotice'>,
): Decision {
  const draft = createDraft(state, stamp)
  draft.event(reason === 'RebalanceBlocked' ? 'Warning' : 'Normal', reason, `node/${node}`, message)
  return draft.decision({ name: node })
}
