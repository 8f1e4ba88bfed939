/**
 * Defines the dialogs that cordon a node, put it in maintenance, confirm that it is off or delete
 * it, and selects those that apply in its state.
 */
import type { Node } from '@keelson/shared/model'
import { confirmNodeOff, deleteNode, drainNode, restoreNode, updateNode } from '@keelson/shared/web'
import { countWithNoun, formatDateTime } from '../format.ts'
import type { Action } from './action.ts'
import { sameResource, sameSpec } from './preconditions.ts'

const CORDON: Action<Node> = {
  title: 'Cordon',
  done: 'is cordoned',
  appliesTo: ({ spec }) => spec.schedulable,
  method: 'UpdateNode',
  async run({ meta }, _, { send }) {
    await send(updateNode, { name: meta.name, schedulable: false, ...sameSpec(meta) })
    return 'The node becomes unschedulable. Existing VMs and replicas stay.'
  },
}

const UNCORDON: Action<Node> = {
  title: 'Uncordon',
  done: 'is uncordoned',
  appliesTo: ({ spec, status }) => !spec.schedulable && status.maintenanceUntil === undefined,
  method: 'UpdateNode',
  async run({ meta }, _, { send }) {
    await send(updateNode, { name: meta.name, schedulable: true, ...sameSpec(meta) })
    return 'New VMs and replicas can be placed on the node again.'
  },
}

const START_MAINTENANCE: Action<Node> = {
  title: 'Start maintenance',
  done: 'is entering maintenance mode',
  method: 'DrainNode',
  isForOne: true,
  appliesTo: ({ status }) => status.phase === 'Online' && status.maintenanceUntil === undefined,
  async run({ meta }, _, { send }) {
    const {
      blockers,
      maintenanceUntil = 0,
      steps,
    } = await send(drainNode, {
      name: meta.name,
      keepReplicas: true,
      ...sameResource(meta),
    })

    return [
      `${countWithNoun(steps.length, 'VM')} to move.`,
      `Replicas stay, and are not rebuilt before ${formatDateTime(maintenanceUntil)} UTC.`,
      ...blockers.map(({ reason, subject }) => `${subject} cannot move: ${reason}.`),
    ].join(' ')
  },
}

const END_MAINTENANCE: Action<Node> = {
  title: 'End maintenance',
  done: 'is back in service',
  method: 'RestoreNode',
  appliesTo: ({ status }) => status.maintenanceUntil !== undefined,
  async run({ meta }, _, { send }) {
    await send(restoreNode, { name: meta.name, ...sameResource(meta) })
    return 'The node becomes schedulable. VMs with a replica on it migrate back once that has resynced.'
  },
}

const CONFIRM_OFF: Action<Node> = {
  title: 'Confirm off',
  done: 'is confirmed off',
  method: 'ConfirmNodeOff',
  fieldsOf: () => [
    {
      name: 'reason',
      label: 'How you verified it',
      kind: 'text',
      hint: 'Make sure that the node is powered off. If it is still running, its VMs can run twice.',
    },
  ],
  async run({ meta }, { reason = '' }, { send }) {
    const { releasedVolumes, virtualMachines, waitingVolumes } = await send(confirmNodeOff, {
      name: meta.name,
      reason,
      ...sameResource(meta),
    })

    const waiting = `; ${countWithNoun(waitingVolumes.length, 'volume')} must wait because only this node has the latest data`
    return `${countWithNoun(releasedVolumes.length, 'volume')} can be used elsewhere, ${countWithNoun(virtualMachines.length, 'VM')} can be moved${waitingVolumes.length > 0 ? waiting : ''}`
  },
}

const DELETE: Action<Node> = {
  title: 'Delete',
  done: 'is deleted',
  method: 'DeleteNode',
  loses: true,
  isForOne: true,
  appliesTo: ({ status }) => status.phase !== 'Online',
  fieldsOf: () => [
    {
      name: 'lost',
      label: 'The node is permanently lost',
      kind: 'flag',
      hint: 'Also deletes its pools and replicas, which are rebuilt on other nodes.',
    },
    {
      name: 'accept',
      flag: 'accept-data-loss',
      label: 'Accept data loss',
      kind: 'flag',
      hint: 'Gives up the data that only this node has.',
      when: ({ lost }) => Boolean(lost),
    },
  ],
  async run({ meta: { name, uid } }, { accept, lost }, { send }) {
    const { degradedVolumes, lostVolumes } = await send(deleteNode, {
      name,
      lost: Boolean(lost),
      acceptDataLoss: Boolean(accept),
      expectedUid: uid,
    })

    return `leaves ${countWithNoun(degradedVolumes.length, 'volume')} degraded; lost volumes: ${lostVolumes.join(', ') || 'none'}`
  },
}

/** The actions of the node table. */
export const NODE_ACTIONS: readonly Action<Node>[] = [
  CORDON,
  UNCORDON,
  START_MAINTENANCE,
  END_MAINTENANCE,
  DELETE,
]

/** The actions that currently apply to a node. */
export function nodeActions({ status }: Node): readonly Action<Node>[] {
  const isSilent = status.phase === 'Offline' && status.confirmedOff === undefined
  return [...(isSilent ? [CONFIRM_OFF] : []), ...NODE_ACTIONS]
}
