/** Defines the dialogs that suspend and resume a tenant, or delete it with all it owns. */

import type { Tenant } from '@keelson/shared/model'
import { callApi, deleteTenant, resumeTenant, suspendTenant } from '@keelson/shared/web'
import { type Action, withEffects } from '../../actions/index.ts'
import { countWithNoun } from '../../format.ts'
import { cli, flagValue } from '../../forms/index.ts'

const MAX_NAMED = 30

const isBelowRoot = ({ spec }: Tenant): boolean => spec.parent !== ''

export const LIFECYCLE_ACTIONS: readonly Action<Tenant>[] = [
  {
    title: 'Suspend',
    done: 'is suspended',
    method: 'SuspendTenant',
    isForOne: true,
    appliesTo: isBelowRoot,
    fieldsOf: ([tenant]) => [
      {
        name: 'reason',
        label: 'Reason',
        kind: 'text',
        hint: "Shown to the tenant's users.",
        initial: tenant?.status.suspension?.reason ?? '',
        errorPattern: /^reason/,
      },
      {
        name: 'stop',
        label: 'Shut down its VMs',
        kind: 'flag',
        initial: flagValue(tenant?.status.suspension?.stopVms ?? false),
      },
    ],
    commandOf: ({ meta }, { reason, stop }) =>
      cli('tenant suspend', [meta.name], { reason, 'stop-vms': stop === 'yes' }),
    async run({ meta: { name, uid: expectedUid } }, { reason = '', stop }, dryRun) {
      const request = { name, expectedUid, reason, stopVms: stop === 'yes', dryRun }
      const { effects, unaffectedVms } = await callApi(suspendTenant, request)
      const effect = withEffects('has only read access, as do its descendants', { effects })
      if (unaffectedVms.length === 0) return effect
      return `${effect}; VMs of third-party engines keep running: ${unaffectedVms.join(', ')}`
    },
  },
  {
    title: 'Resume',
    done: 'is resumed',
    method: 'ResumeTenant',
    appliesTo: ({ meta, status }) => status.suspension?.tenant === meta.name,
    commandOf: ({ meta }) => cli('tenant resume', [meta.name]),
    async run({ meta: { name, uid: expectedUid } }, _, dryRun) {
      const { tenant } = await callApi(resumeTenant, { name, expectedUid, dryRun })
      const ancestor = tenant?.status.suspension?.tenant
      return ancestor ? `stays suspended with ${ancestor}` : 'has its access back'
    },
  },
  {
    title: 'Delete with resources',
    done: 'is being deleted',
    method: 'DeleteTenant',
    loses: true,
    isForOne: true,
    isElsewhere: true,
    appliesTo: isBelowRoot,
    fieldsOf: () => [{ name: 'backups', label: 'Delete its backups too', kind: 'flag' }],
    commandOf: ({ meta }, { backups }) =>
      cli('tenant delete', [meta.name], { cascade: true, 'delete-backups': backups === 'yes' }),
    async run({ meta: { name, uid: expectedUid } }, { backups }, dryRun) {
      const request = { name, expectedUid, cascade: true, deleteBackups: backups === 'yes', dryRun }
      const { deletionPlan } = await callApi(deleteTenant, request)
      const { keptBackupCount, resourceCount, resources } = deletionPlan!
      const more = resourceCount > MAX_NAMED ? ` and ${resourceCount - MAX_NAMED} more` : ''
      const kept = keptBackupCount > 0 ? `; keeps ${countWithNoun(keptBackupCount, 'backup')}` : ''
      return `deletes ${resources.slice(0, MAX_NAMED).join(', ')}${more}${kept}`
    },
  },
]
