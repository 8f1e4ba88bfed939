/** Refuses or explains the parts of a user's VM update that cannot take effect now. */
import { type CloudInit, sameData } from '@keelson/shared/model'
import type { StateView, VmRecord } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVm } from '../../common/lookup.ts'
import { requireStartable } from '../../common/vm-holds.ts'
import { bootChangeWarnings, refuseUnpluggingSystemDisks } from './boot-role.ts'
import { vmRunState } from './run-state.ts'
import { decideUpdateVirtualMachine } from './update.ts'

/** Applies a user's update, with warnings in `notes` for changes that cannot take effect now. */
export function decideUpdateRequest(
  state: StateView,
  command: CommandOf<'UpdateVirtualMachine'>,
): Decision {
  const { name, runPolicy, spec } = command
  const before = findVm(state, name)

  // Clients start a VM by setting the run policy Always, so refuse that if the VM may not start, as
  // during a tenant suspension. An update of the whole spec is accepted, and gets a note below.
  if (runPolicy === 'Always') requireStartable(state, before)

  const { outcome, writes } = decideUpdateVirtualMachine(state, command)
  const written = writes.filter((write) => write.kind === 'virtualMachine')
  const after = written.find(({ id }) => id === name)?.value ?? before

  if (!command.force) refuseUnpluggingSystemDisks(before, after)

  const notes = [...bootChangeWarnings(before, after), ...cloudInitWarnings(before, after)]
  const { hold: startBlocker } = vmRunState(state, after)
  if (startBlocker && (runPolicy || spec)) {
    notes.push(`the VM cannot run yet: ${startBlocker.message}`)
  }

  return { writes, outcome: notes.length > 0 ? { ...outcome, notes } : outcome }
}

/**
 * Warns about cloud-init changes that a guest ignores after its first boot. A new instance ID would
 * apply them, but would also rerun user data that can format disks.
 */
function cloudInitWarnings(before: VmRecord, after: VmRecord): string[] {
  const old = before.spec.cloudInit
  const hasBooted = before.status.startedAt !== undefined || before.status.phase === 'Running'
  if (!old || !hasBooted) return []

  const { name } = before.meta

  // Removing the cloud-init data warns about the SSH keys only, so the user data counts as equal.
  const next: CloudInit = after.spec.cloudInit ?? { sshKeys: [], userData: old.userData }
  const warnings: string[] = []

  if (!sameData(old.sshKeys.toSorted(), next.sshKeys.toSorted())) {
    warnings.push(
      `the guest keeps its old SSH keys, because cloud-init installs them only on first boot; edit ~/.ssh/authorized_keys in the guest, or if you cannot log in: keelson vm rescue enable ${name} --image IMAGE`,
    )
  }

  if (old.userData !== next.userData) {
    warnings.push('cloud-init runs most user data only on first boot, or after a reinstall')
  }

  return warnings
}
