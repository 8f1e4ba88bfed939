/**
 * Lists the actions offered for a VM, and defines the dialogs that migrate it, set its run policy
 * and delete it.
 */
import type { RunPolicy, VirtualMachine } from '@keelson/shared/model'
import {
  callApi,
  deleteVirtualMachine,
  moveVirtualMachine,
  updateVirtualMachine,
} from '@keelson/shared/web'
import { countWithNoun, humanizeName } from '../format.ts'
import { cli } from '../forms/index.ts'
import type { Action } from './action.ts'
import { withDeletedSnapshots, withEffects } from './consequences.ts'
import { labelsAction } from './labels.ts'
import { sameResource, sameSpec } from './preconditions.ts'
import { protectionActions } from './protection.ts'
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
    commandOf: ({ meta }, { disks, leave, restart, to }) =>
      cli('vm migrate', [meta.name], {
        to,
        'allow-restart': restart === 'yes',
        'with-local-disks': disks === 'yes',
        'leave-snapshots': leave === 'yes',
      }),
    fieldsOf: () => [
      {
        name: 'to',
        label: 'To node',
        kind: 'host',
        hint: 'Leave empty to let the scheduler choose.',
      },
      { name: 'disks', label: 'Copy single-replica disks to the target', kind: 'flag' },
      { name: 'leave', label: 'Leave snapshots that cannot follow those disks', kind: 'flag' },
      { name: 'restart', label: 'Restart the VM if live migration is not possible', kind: 'flag' },
    ],
    async run({ meta, status }, { disks, leave, restart, to = '' }, dryRun) {
      const question = {
        name: meta.name,
        toNode: to,
        allowRestart: restart === 'yes',
        withLocalDisks: disks === 'yes',
        leaveSnapshots: leave === 'yes',
        dryRun,
        ...sameResource(meta),
      }

      const response = await callApi(moveVirtualMachine, question)
      const { placementReport, virtualMachine, warnings } = response

      const target = virtualMachine?.status.targetNode || virtualMachine?.status.node
      const summary = placementReport?.summary || `from ${status.node || 'no node'} to ${target}`
      return withEffects([summary, ...warnings].join('; '), response)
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
    commandOf: ({ meta }, { runPolicy = '' }) =>
      cli('vm update', [meta.name], {
        'run-policy': humanizeName(runPolicy).toLowerCase().replaceAll(' ', '-'),
      }),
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
    async run({ meta, spec }, { runPolicy = '' }, dryRun) {
      const question = {
        name: meta.name,
        runPolicy: runPolicy as RunPolicy,
        dryRun,
        ...sameSpec(meta),
      }

      const response = await callApi(updateVirtualMachine, question)
      const change = `${humanizeName(spec.runPolicy)} → ${humanizeName(runPolicy)}`
      return withEffects(
        [change, response.placementReport?.summary].filter(Boolean).join('; '),
        response,
      )
    },
  },
  ...protectionActions('vm'),
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteVirtualMachine',
    commandOf: ({ meta }, { keep }) =>
      cli('vm delete', [meta.name], { 'keep-volumes': keep === 'yes' }),
    loses: true,
    isElsewhere: true,
    fieldsOf: () => [{ name: 'keep', label: 'Keep its volumes', kind: 'flag' }],
    async run({ meta }, { keep }, dryRun) {
      const question = {
        name: meta.name,
        keepVolumes: keep === 'yes',
        dryRun,
        ...sameResource(meta),
      }

      const response = await callApi(deleteVirtualMachine, question)
      const { deletedVolumes: names, deletions } = response
      const volumes = `with ${countWithNoun(names.length, 'volume')}: ${names.join(', ')}`
      const outcome =
        names.length > 0 ? withDeletedSnapshots(volumes, deletions) : 'its volumes stay'

      return withEffects(outcome, response)
    },
  },
]
