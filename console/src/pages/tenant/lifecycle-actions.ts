/** Defines the dialogs that suspend and resume a tenant, or delete it with all it owns. */

import type { Tenant } from '@keelson/shared/model'
import { deleteTenant, resumeTenant, suspendTenant } from '@keelson/shared/web'
import type { Action } from '../../actions/index.ts'
import { countWithNoun } from '../../format.ts'
import { flagValue } from '../../forms/index.ts'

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
    async run({ meta: { name, uid: expectedUid } }, { reason = '', stop }, { send }) {
      const request = { name, expectedUid, reason, stopVms: stop === 'yes' }
      const { unaffectedVms } = await send(suspendTenant, request)
      const effect = 'has only read access, as do its descendants'
      if (unaffectedVms.length === 0) return effect
      return `${effect}; VMs of third-party engines keep running: ${unaffectedVms.join(', ')}`
    },
  },
  {
    title: 'Resume',
    done: 'is resumed',
    method: 'ResumeTenant',
    appliesTo: ({ meta, status }) => status.suspension?.tenant === meta.name,
    async run({ meta: { name, uid: expectedUid } }, _, { send }) {
      const { tenant } = await send(resumeTenant, { name, expectedUid })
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
    async run({ meta: { name, uid: expectedUid } }, { backups }, { send }) {
      const request = { name, expectedUid, cascade: true, deleteBackups: backups === 'yes' }
      const { deletionPlan } = await send(deleteTenant, request)
      const { keptBackupCount, resourceCount, resources } = deletionPlan!
      const more = resourceCount > MAX_NAMED ? ` and ${resourceCount - MAX_NAMED} more` : ''
      const kept = keptBackupCount > 0 ? `; keeps ${countWithNoun(keptBackupCount, 'backup')}` : ''
      return `deletes ${resources.slice(0, MAX_NAMED).join(', ')}${more}${kept}`
    },
  },
]
