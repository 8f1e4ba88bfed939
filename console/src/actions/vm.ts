/**
 * Lists the actions offered for a VM, and defines the dialogs that migrate it, set its run policy
 * and delete it.
 */
import type { RunPolicy, VirtualMachine } from '@keelson/shared/model'
import { deleteVirtualMachine, moveVirtualMachine, updateVirtualMachine } from '@keelson/shared/web'
import { countWithNoun, humanizeName } from '../format.ts'
import type { Action } from './action.ts'
import { labelsAction } from './labels.ts'
import { sameResource, sameSpec } from './preconditions.ts'
import { protectionActions } from './protection.ts'
import { specChanges } from './spec-changes.ts'
import { DESCRIBE_VM, ORDER_VM, RESIZE_VM } from './vm-edit.ts'
import { HARD_POWER_ACTIONS, POWER_ACTIONS } from './vm-power.ts'
import { REPAIR_ACTIONS } from './vm-repair.ts'
import { CLONE_VM } from './vm-snapshot.ts'

const POLICIES: readonly RunPolicy[] = ['Always', 'Halted', 'Manual', 'RerunOnFailure', 'Once']

/** All of them, the most common first. */
export const VM_ACTIONS: readonly Action<VirtualMachine>[] = [
  ...POWER_ACTIONS,
  {
    title: 'Migrate',
    done: 'started',
    method: 'MoveVirtualMachine',
    fieldsOf: () => [
      {
        name: 'to',
        label: 'To node',
        kind: 'host',
        hint: 'Leave empty to let the scheduler choose.',
      },
      {
        name: 'disks',
        flag: 'with-local-disks',
        label: 'Copy single-replica disks to the target',
        kind: 'flag',
      },
      {
        name: 'leave',
        flag: 'leave-snapshots',
        label: 'Leave snapshots that cannot follow those disks',
        kind: 'flag',
      },
      {
        name: 'restart',
        flag: 'allow-restart',
        label: 'Restart the VM if live migration is not possible',
        kind: 'flag',
      },
    ],
    async run({ meta, status }, { disks, leave, restart, to = '' }, { send }) {
      const question = {
        name: meta.name,
        toNode: to,
        allowRestart: restart === 'yes',
        withLocalDisks: disks === 'yes',
        leaveSnapshots: leave === 'yes',
        ...sameResource(meta),
      }

      const response = await send(moveVirtualMachine, question)
      const { placementReport, virtualMachine, warnings } = response

      const target = virtualMachine?.status.targetNode || virtualMachine?.status.node
      const summary = placementReport?.summary || `from ${status.node || 'no node'} to ${target}`
      return [summary, ...warnings].join('; ')
    },
  },
  RESIZE_VM,
  CLONE_VM,
  DESCRIBE_VM,
  ORDER_VM,
  labelsAction('vm'),
  ...HARD_POWER_ACTIONS,
  ...REPAIR_ACTIONS,
  {
    title: 'Set run policy',
    done: 'has its new run policy',
    method: 'UpdateVirtualMachine',
    isElsewhere: true,
    fieldsOf: ([vm]) => [
      {
        name: 'runPolicy',
        label: 'Run policy',
        kind: 'choice',
        options: POLICIES,
        initial: vm?.spec.runPolicy ?? 'Always',
      },
    ],
    async run({ meta, spec }, { runPolicy = '' }, { send }) {
      const question = {
        name: meta.name,
        ...specChanges({}, { runPolicy }),
        ...sameSpec(meta),
      }

      const response = await send(updateVirtualMachine, question)
      const change = `${humanizeName(spec.runPolicy)} → ${humanizeName(runPolicy)}`
      return [change, response.placementReport?.summary].filter(Boolean).join('; ')
    },
  },
  ...protectionActions('vm'),
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteVirtualMachine',
    loses: true,
    isElsewhere: true,
    fieldsOf: () => [
      { name: 'keep', flag: 'keep-volumes', label: 'Keep its volumes', kind: 'flag' },
    ],
    async run({ meta }, { keep }, { send }) {
      const question = {
        name: meta.name,
        keepVolumes: keep === 'yes',
        ...sameResource(meta),
      }

      const response = await send(deleteVirtualMachine, question)
      const { deletedVolumes: names } = response
      const volumes = `with ${countWithNoun(names.length, 'volume')}: ${names.join(', ')}`
      const outcome = names.length > 0 ? volumes : 'its volumes stay'

      return outcome
    },
  },
]
