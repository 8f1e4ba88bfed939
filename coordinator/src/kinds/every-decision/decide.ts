/**
 * Computes the writes of a command: routes it to the handler of its resource type, and applies the
 * checks common to all types.
 */
import type { StateView } from '../../state/index.ts'
import { decideCreateExplicitTenant } from '../across-kinds/implicit-tenants.ts'
import { decideUpdateLabels } from '../across-kinds/labels.ts'
import { decideCleanUpLostNode, decideDeleteEmptyNode } from '../across-kinds/node-removal.ts'
import { decideRecordObserved } from '../across-kinds/observed.ts'
import { objectsBlockingDeletion, withOwners } from '../across-kinds/ownership.ts'
import { decideSetDeletionProtection } from '../across-kinds/protect.ts'
import { decideTellCarriers } from '../assignments/index.ts'
import { protectRestores } from '../backups/backup/restore-guard.ts'
import { decideAdvanceSchedule } from '../backups/schedule/index.ts'
import { refuseWhileOnHold } from '../cluster/history/index.ts'
import { enforceIsolation } from '../cluster/tenant/isolation.ts'
import { enforceQuotas } from '../cluster/tenant/quota.ts'
import { enforceTenantState } from '../cluster/tenant/suspension.ts'
import { withUsageCounted } from '../cluster/tenant/usage.ts'
import { decideRemoveTenant } from '../cluster/tenant-deletion/remove-tenant.ts'
import type { Command, CommandOf, Decision } from '../common/command.ts'
import { refuseStillDeleting } from '../common/lookup.ts'
import { enforceProtection } from '../common/protection.ts'
import type { Decisions } from '../kind.ts'
import { enforceLimits } from '../limits/index.ts'
import { withVmsKeptClosed } from '../networks/firewall/index.ts'
import { withFloatingIpsBound } from '../networks/floating-ip/binding.ts'
import { KINDS } from '../registry.ts'
import { decideWithCopySpace } from '../storage/copy-space/index.ts'
import { protectTemporaryVolumes } from '../vms/boot-disk/temporary-guard.ts'
import { withDeletions } from './deletions.ts'
import { withEffects } from './effects.ts'
import { withFormerNames } from './former-names.ts'
import { enforcePreconditions, withIdempotencyKey } from './request-conditions.ts'
import { decideExpireRecords } from './retention.ts'
import { enforceUniqueNames } from './unique-names.ts'

/** What concerns every kind. */
const EVERY = {
  AdvanceSchedule: (state: StateView, command: CommandOf<'AdvanceSchedule'>): Decision =>
    decideAdvanceSchedule(state, command, decideChecked),
  CreateTenant: decideCreateExplicitTenant,
  DeleteNode: decideDeleteEmptyNode,
  DeleteTenant(state: StateView, command: CommandOf<'DeleteTenant'>): Decision {
    const { name } = command
    if (state.table('tenant').get(name)?.deletion) refuseStillDeleting('tenant', name)
    return decideRemoveTenant(state, command, objectsBlockingDeletion(state, name))
  },
  ExpireRecords: decideExpireRecords,
  ForgetNode: decideCleanUpLostNode,
  RecordObserved: decideRecordObserved,
  SetDeletionProtection: decideSetDeletionProtection,
  TellCarriers: decideTellCarriers,
  UpdateLabels: decideUpdateLabels,
}

type DecidedBy<K> = K extends { readonly decisions: infer D } ? keyof D : never
type Undecided = Exclude<Command['type'], DecidedBy<(typeof KINDS)[number]> | keyof typeof EVERY>

/** A command that no module handles causes a compile error here, with its name. */
const UNDECIDED: Readonly<Record<Undecided, never>> = {}

const DECISIONS: Decisions<Command['type']> = Object.assign(
  {},
  UNDECIDED,
  EVERY,
  ...KINDS.map(({ decisions }) => decisions),
)

/**
 * The decision about a command on a state: the writes of one transaction, or a KeelsonError that
 * says why not. Pure; the same command on the same state decides the same.
 */
export function decide(state: StateView, command: Command): Decision {
  const { stamp } = command
  refuseWhileOnHold(state, command)
  enforcePreconditions(state, stamp)

  // Node reports and controller repairs concern existing resources, so quotas do not apply.
  const isRequest = stamp.actor.startsWith('user/') && command.type !== 'ReportVirtualMachine'
  const decision = isRequest
    ? withDeletions(state, decideChecked(state, command, true))
    : decideUnchecked(state, command)

  const counted = withUsageCounted(state, stamp, withVmsKeptClosed(state, decision))
  const keyed = withIdempotencyKey(state, stamp, withFormerNames(state, stamp, counted))
  const bound = withFloatingIpsBound(state, keyed, isRequest)
  return isRequest ? withEffects(state, bound) : bound
}

function decideUnchecked(state: StateView, command: Command): Decision {
  // The entry is that of the command's own type, which the compiler cannot follow.
  return withOwners(state, DECISIONS[command.type](state, command as never))
}

/** For the requests of users, and for what schedules do on their behalf. */
function decideChecked(state: StateView, command: Command, hasQuota: boolean): Decision {
  const decision = decideWithCopySpace(state, (trial) => decideUnchecked(trial, command))
  enforceProtection(state, decision.writes)
  protectRestores(state, command, decision.writes)
  enforceUniqueNames(state, decision.writes)
  enforceIsolation(state, decision.writes)
  enforceTenantState(state, decision.writes)
  protectTemporaryVolumes(state, decision.writes)
  if (hasQuota) enforceQuotas(state, decision.writes, decision.outcome.temporaryVolume)

  enforceLimits(state, decision.writes)
  return decision
}
