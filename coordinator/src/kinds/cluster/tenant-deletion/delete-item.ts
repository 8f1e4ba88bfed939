/** Deletes one resource of a tenant through the decision of its kind, with all its checks. */
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Stamp, type StateView } from '../../../state/index.ts'
import { giveToAdministrator } from '../../backups/backup/manifest.ts'
import type { Decision } from '../../common/command.ts'
import { decideDeleteGroup, decideUpdateGroup } from '../../networks/security-group/group.ts'
import { decideRemoveTenant } from '../../tenant-removal.ts'
import { decideDeleteVirtualMachine } from '../../vms/vm/delete.ts'
import { type Item, isKeptBackup } from './inventory.ts'
import { deletableKinds, type Target } from './owned-kinds.ts'

/** The options of a cascading deletion. */
export interface DeletionOptions {
  readonly deleteBackups: boolean
  readonly force: boolean
}

/** Raises the kind's refusal if the item cannot be deleted yet. */
export function decideDeleteItem(
  state: StateView,
  stamp: Stamp,
  item: Item,
  { deleteBackups, force }: DeletionOptions,
): Decision {
  const target: Target = { name: item.meta.name, stamp }
  if (item.kind === 'tenant') {
    return decideRemoveTenant(state, { type: 'DeleteTenant', ...target, force }, [])
  }

  // Its volumes follow once their snapshots are gone, and may have another owner.
  if (item.kind === 'virtualMachine') {
    return decideDeleteVirtualMachine(state, {
      type: 'DeleteVirtualMachine',
      ...target,
      keepVolumes: true,
      force: force && item.meta.kubernetes !== undefined,
    })
  }

  if (item.kind === 'securityGroup') return emptyOrDeleteGroup(state, target)
  if (isKeptBackup(state, item, deleteBackups)) return keepBackup(state, target)
  return deletableKinds()
    .find(({ kind }) => kind === item.kind)!
    .decideDelete(state, target)
}

/** The rules go first, because groups that name each other could never be deleted. */
function emptyOrDeleteGroup(state: StateView, target: Target): Decision {
  const { spec } = state.table('securityGroup').get(target.name)!
  if (spec.rules.every(({ groups }) => groups.length === 0)) {
    return decideDeleteGroup(state, { type: 'DeleteSecurityGroup', ...target })
  }

  return decideUpdateGroup(state, {
    type: 'UpdateSecurityGroup',
    ...target,
    spec: { ...spec, rules: [] },
    expectedResourceVersion: 0,
  })
}

/** Operations find a backup by its name, which changes with its owner. */
function keepBackup(state: StateView, { name, stamp }: Target): Decision {
  requireNoConflict(state, `backup/${name}`, 'change-owner', 'cannot change its owner')

  const draft = createDraft(state, stamp)
  const backup = state.table('dataBackup').get(name)!
  const labels = { ...backup.meta.labels, 'keelson.io/deleted-tenant': backup.meta.tenant! }
  const kept = giveToAdministrator(draft, { ...backup, meta: { ...backup.meta, labels } })
  draft.event('Normal', 'BackupKept', `backup/${kept}`, `was ${name}, whose tenant is deleted`)
  return draft.decision({ name: kept })
}
