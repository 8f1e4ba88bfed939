/** Defines the dialogs that snapshot, roll back and clone VMs. */

import {
  localName,
  qualifiedName,
  type VirtualMachine,
  type VmSnapshot,
} from '@keelson/shared/model'
import {
  cloneVirtualMachine,
  createVmSnapshot,
  deleteVmSnapshot,
  rollbackVirtualMachine,
} from '@keelson/shared/web'
import { countWithNoun, formatDateTime } from '../format.ts'
import { linesOf, nameField, useClassOptions } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { withMembership } from './label-changes.ts'
import { RemainingQuota } from './remaining-quota.tsx'
import { deleteAction } from './resource.ts'
import { GROUPS_FIELD } from './security-group.ts'

const nameAfter = (row: Managed | undefined, suffix: string): string =>
  `${localName(row?.meta.name ?? '').slice(0, 32)}-${suffix}`

/** Snapshots all disks of a VM. */
export const SNAPSHOT_VM: Action<VirtualMachine> = {
  title: 'Take snapshot',
  done: 'started',
  method: 'CreateVmSnapshot',
  isForOne: true,
  fieldsOf: ([vm]) => [
    nameField('snapshot', nameAfter(vm, new Date().toISOString().slice(0, 19).replace(/\D/g, ''))),
  ],
  async run({ meta }, { name = '' }, { send }) {
    const { vmSnapshot } = await send(createVmSnapshot, {
      name,
      virtualMachine: meta.name,
      expectedSourceUid: meta.uid,
    })

    return `${name}: ${countWithNoun(vmSnapshot?.status.disks.length ?? 0, 'disk')} of ${meta.name} at one point in time`
  },
}

interface CloneSource {
  readonly virtualMachine: string
  readonly expectedUid: string
  readonly snapshot?: string
}

function cloneAction<Row extends Managed>(sourceOf: (row: Row) => CloneSource): Action<Row> {
  return {
    title: 'Clone',
    done: 'started',
    method: 'CloneVirtualMachine',
    isForOne: true,
    note: RemainingQuota,
    makes: ({ name = '', tenant }) => `vm/${qualifiedName(tenant, name)}`,
    fieldsOf: ([row]) => [
      nameField('VM', nameAfter(row, 'clone')),
      { ...GROUPS_FIELD, hint: "In addition to the source's groups" },
      {
        name: 'storageClass',
        label: 'Storage class',
        kind: 'choice',
        useOptions: useClassOptions,
        placeholder: 'Same as the source',
      },
      { name: 'start', label: 'Start the clone', kind: 'flag' },
    ],
    async run(row, { groups, name = '', start, storageClass = '' }, { send }) {
      const labels = withMembership({}, linesOf(groups))
      const { notes } = await send(cloneVirtualMachine, {
        ...sourceOf(row),
        name,
        labels,
        storageClass,
        start: start === 'yes',
      })

      const outcome = `${name}: a copy of ${row.meta.name} with new addresses and a new cloud-init identity`
      return [outcome, ...notes].join('; ')
    },
  }
}

/** Clones the current state of a VM. */
export const CLONE_VM: Action<VirtualMachine> = cloneAction(({ meta }) => ({
  virtualMachine: meta.name,
  expectedUid: meta.uid,
}))

/** Actions on existing VM snapshots. */
export const VM_SNAPSHOT_ACTIONS: readonly Action<VmSnapshot>[] = [
  {
    title: 'Roll back',
    done: 'started',
    method: 'RollbackVirtualMachine',
    loses: true,
    fieldsOf: () => [
      {
        name: 'restart',
        label: 'If the VM is running, stop it and start it again',
        kind: 'flag',
        initial: 'yes',
      },
    ],
    async run({ meta, spec, status }, { restart }, { requestId = '', send }) {
      const { overwrittenVolumes } = await send(rollbackVirtualMachine, {
        name: spec.virtualMachine,
        expectedUid: status.vmUid,
        snapshot: meta.name,
        restart: restart === 'yes',
        requestId,
      })

      const volumes = overwrittenVolumes.length > 0 ? ` (${overwrittenVolumes.join(', ')})` : ''
      const loss = `data that ${spec.virtualMachine} wrote after ${formatDateTime(meta.createdAt)} UTC is lost`
      return `${meta.name}: ${loss}${volumes}`
    },
  },
  cloneAction(({ meta, spec, status }: VmSnapshot) => ({
    virtualMachine: spec.virtualMachine,
    expectedUid: status.vmUid,
    snapshot: meta.name,
  })),
  { ...deleteAction(deleteVmSnapshot, () => 'permanently deleted'), loses: true },
]
