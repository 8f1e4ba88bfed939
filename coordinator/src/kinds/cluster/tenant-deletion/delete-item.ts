/** Deletes one resource of a tenant through its kind's regular delete command and checks. */
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Stamp, type StateView } from '../../../state/index.ts'
import { changeOwner } from '../../backups/backup/owner.ts'
import type { Decision } from '../../common/command.ts'
import { decideDeleteGroup, decideUpdateGroup } from '../../networks/security-group/group.ts'
import { decideDeleteVirtualMachine } from '../../vms/vm/delete.ts'
import { type Item, isKeptBackup } from './inventory.ts'
import { deletableKinds, type Target } from './owned-kinds.ts'
import { decideRemoveTenant } from './remove-tenant.ts'

/** The options of a cascading deletion. */
export interface DeletionOptions {
  readonly deleteBackups: boolean
  readonly force: boolean
}

/**
 * Decides the deletion of one resource as part of deleting its tenant, using the regular delete
 * command of the resource's kind. Backups with data are handed to the administrator instead, unless
 * `deleteBackups` is set. Throws if the delete command refuses.
 */
export function decideDeleteItem(
  state: StateView,
  stamp: Stamp,
  item: Item,
  { deleteBackups, force }: DeletionOptions,
): Decision {
  const target: Target = { name: item.meta.name, stamp }
  if (item.kind === 'tenant') {
    // Tenants are deleted last, when they no longer own anything.
    const ownedResources: readonly string[] = []
    return decideRemoveTenant(state, { type: 'DeleteTenant', ...target, force }, ownedResources)
  }

  if (item.kind === 'virtualMachine') {
    // The VM's volumes are kept here: they may have another owner, and the tenant's own volumes are
    // deleted later, after their snapshots. Partly imported volumes cannot outlive their VM.
    const isUnfinishedImport = Boolean(state.table('virtualMachine').get(target.name)?.diskImport)
    return decideDeleteVirtualMachine(state, {
      type: 'DeleteVirtualMachine',
      ...target,
      keepVolumes: !isUnfinishedImport,
      // A VM that Kubernetes owns can be deleted here only with force. Other VMs are never forced,
      // because that would remove their record without waiting for the engine to stop the guest.
      force: force && item.meta.kubernetes !== undefined,
    })
  }

  if (item.kind === 'securityGroup') return clearRulesOrDeleteGroup(state, target)
  if (isKeptBackup(state, item, deleteBackups)) return keepBackup(state, target)

  const deletableKind = deletableKinds().find(({ kind }) => kind === item.kind)!
  return deletableKind.decideDelete(state, target)
}

/**
 * Deletes a security group, or first clears its rules if they refer to groups. Otherwise groups
 * that refer to each other could never be deleted.
 */
function clearRulesOrDeleteGroup(state: StateView, target: Target): Decision {
  const { spec } = state.table('securityGroup').get(target.name)!
  const refersToGroups = spec.rules.some(({ groups }) => groups.length > 0)
  if (!refersToGroups) {
    return decideDeleteGroup(state, { type: 'DeleteSecurityGroup', ...target })
  }

  const anyVersion = 0
  return decideUpdateGroup(state, {
    type: 'UpdateSecurityGroup',
    ...target,
    spec: { ...spec, rules: [] },
    expectedResourceVersion: anyVersion,
  })
}

/** Transfers a backup to the administrator, labelled with the name of the deleted tenant. */
function keepBackup(state: StateView, { name, stamp }: Target): Decision {
  // A change of owner renames the backup, and running operations refer to it by name.
  requireNoConflict(state, `backup/${name}`, 'change-owner', 'cannot change its owner')

  const draft = createDraft(state, stamp)
  const backup = state.table('dataBackup').get(name)!
  const labels = { ...backup.meta.labels, 'keelson.io/deleted-tenant': backup.meta.tenant! }
  const newName = changeOwner(draft, { ...backup, meta: { ...backup.meta, labels } }, '')

  draft.event('Normal', 'BackupKept', `backup/${newName}`, `was ${name}, whose tenant is deleted`)
  return draft.decision({ name: newName })
}
