/** Defines the dialogs that snapshot, roll back and clone VMs. */

import {
  localName,
  qualifiedName,
  type VirtualMachine,
  type VmSnapshot,
} from '@keelson/shared/model'
import {
  callApi,
  cloneVirtualMachine,
  createVmSnapshot,
  deleteVmSnapshot,
  rollbackVirtualMachine,
} from '@keelson/shared/web'
import { countWithNoun, formatDateTime } from '../format.ts'
import { cli, linesOf, nameField, useClassOptions } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { withEffects } from './consequences.ts'
import { formatLabels, withMembership } from './label-changes.ts'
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
  commandOf: ({ meta }, { name = '' }) => cli('vm snapshot create', [meta.name, name]),
  async run({ meta }, { name = '' }, dryRun) {
    const { vmSnapshot } = await callApi(createVmSnapshot, {
      name,
      virtualMachine: meta.name,
      expectedSourceUid: meta.uid,
      dryRun,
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
    commandOf(row, { groups, name, start, storageClass }) {
      const label = formatLabels(withMembership({}, linesOf(groups)))
      const { snapshot, virtualMachine } = sourceOf(row)
      return cli('vm clone', [virtualMachine], {
        name,
        class: storageClass,
        label,
        snapshot,
        start: start === 'yes',
      })
    },
    async run(row, { groups, name = '', start, storageClass = '' }, dryRun) {
      const labels = withMembership({}, linesOf(groups))
      const { notes } = await callApi(cloneVirtualMachine, {
        ...sourceOf(row),
        name,
        labels,
        storageClass,
        start: start === 'yes',
        dryRun,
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
    commandOf: ({ meta, spec }, { restart }) =>
      cli('vm rollback', [spec.virtualMachine, meta.name], { restart: restart === 'yes' }),
    async run({ meta, spec, status }, { restart }, dryRun, { requestId = '' }) {
      const { effects, overwrittenVolumes } = await callApi(rollbackVirtualMachine, {
        name: spec.virtualMachine,
        expectedUid: status.vmUid,
        snapshot: meta.name,
        restart: restart === 'yes',
        dryRun,
        requestId,
      })

      const volumes = overwrittenVolumes.length > 0 ? ` (${overwrittenVolumes.join(', ')})` : ''
      const loss = `data that ${spec.virtualMachine} wrote after ${formatDateTime(meta.createdAt)} UTC is lost`
      return withEffects(`${meta.name}: ${loss}${volumes}`, { effects })
    },
  },
  cloneAction(({ meta, spec, status }: VmSnapshot) => ({
    virtualMachine: spec.virtualMachine,
    expectedUid: status.vmUid,
    snapshot: meta.name,
  })),
  { ...deleteAction('vm snapshot', deleteVmSnapshot, () => 'permanently deleted'), loses: true },
]
