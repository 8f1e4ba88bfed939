/**
 * Defines the dialogs for existing volumes, such as grow, snapshot, clone, attach, move and delete.
 */

import {
  isDiskful,
  localName,
  type PlacementReport,
  parseSize,
  type Volume,
} from '@keelson/shared/model'
import {
  addReplica,
  attachVolume,
  callApi,
  cloneVolume,
  createSnapshot,
  deleteVolume,
  detachVolume,
  migrateVolume,
  moveReplica,
  removeReplica,
  resizeVolume,
  resolveSplitBrain,
  verifyVolume,
} from '@keelson/shared/web'
import { bytes, countWithNoun } from '../format.ts'
import { cli, listOf, useClassOptions } from '../forms/index.ts'
import type { Action, Field } from './action.ts'
import { withDeletedSnapshots } from './consequences.ts'
import { IMAGE_FROM_VOLUME } from './image.ts'
import { sameResource, sameSpec } from './preconditions.ts'
import { protectionActions } from './protection.ts'

const nodesOf = ({ status }: Volume) => status.replicas.map(({ node }) => node)

/** A node on which all of the volumes have a replica. */
const sharedNode =
  (name: string, label: string) =>
  (volumes: readonly Volume[]): Field => {
    const [first, ...more] = volumes.map(nodesOf)
    const options = (first ?? []).filter((node) => more.every((nodes) => nodes.includes(node)))
    const hint = options.length === 0 ? 'No node has a replica of all the selected volumes.' : ''
    return { name, label, kind: 'choice', options, initial: options[0] ?? '', hint }
  }

const toNode: Field = {
  name: 'to',
  label: 'To node',
  kind: 'host',
  hint: 'Leave empty to let the scheduler choose.',
}

const place = (report: PlacementReport | undefined, otherwise: string) =>
  report?.summary || otherwise

const stampNow = () => new Date().toISOString().slice(0, 16).replace(/\D/g, '')
/** Names have 63 characters at most. */
const nameWith = (name: string, end: string) =>
  `${localName(name).slice(0, 62 - end.length)}-${end}`

const snapshot: Action<Volume> = {
  title: 'Snapshot',
  done: 'has a snapshot',
  method: 'CreateSnapshot',
  commandOf: ({ meta }, { end = '' }) =>
    cli('snapshot create', [nameWith(meta.name, end)], { volume: meta.name }),
  fieldsOf: () => [
    {
      name: 'end',
      label: 'Name suffix',
      kind: 'text',
      initial: stampNow(),
      hint: 'Appended to the name of the volume.',
    },
  ],
  async run({ meta }, { end = '' }, dryRun) {
    const name = nameWith(meta.name, end)
    await callApi(createSnapshot, { name, volume: meta.name, expectedSourceUid: meta.uid, dryRun })
    return `snapshot ${name}`
  },
}

/** Enlarges a volume. */
export const GROW_VOLUME: Action<Volume> = {
  title: 'Grow',
  done: 'grows',
  method: 'ResizeVolume',
  commandOf: ({ meta }, { size }) => cli('volume update', [meta.name], { size }),
  fieldsOf: (volumes) => {
    const largest = Math.max(...volumes.map(({ spec }) => spec.sizeBytes))
    const initial = `${Math.ceil((largest * 1.5) / 2 ** 30)}GiB`
    return [{ name: 'size', label: 'New size', kind: 'size', initial }]
  },
  async run({ meta, spec }, { size = '' }, dryRun) {
    const sizeBytes = parseSize(size)
    await callApi(resizeVolume, { name: meta.name, sizeBytes, dryRun, ...sameSpec(meta) })
    return `from ${bytes(spec.sizeBytes)} to ${bytes(sizeBytes)}`
  },
}

const move: Action<Volume> = {
  title: 'Move',
  done: 'moves',
  method: 'MoveReplica',
  commandOf: ({ meta }, { from, to }) =>
    cli('volume replica migrate', [meta.name], { node: from, to }),
  fieldsOf: (volumes) => [sharedNode('from', 'Replica on')(volumes), toNode],
  async run({ meta }, { from = '', to = '' }, dryRun) {
    const question = {
      volume: meta.name,
      fromNode: from,
      toNode: to,
      dryRun,
      requireDetached: true,
      ...sameResource(meta),
    }

    const { deletions, placementReport } = await callApi(moveReplica, question)
    return withDeletedSnapshots(place(placementReport, `away from ${from}`), deletions)
  },
}

const migrate: Action<Volume> = {
  title: 'Change storage',
  done: 'is being migrated',
  method: 'MigrateVolume',
  commandOf: ({ meta }, { encrypted, leave, nodes, pool, replicas, storageClass }) =>
    cli('volume migrate', [meta.name], {
      class: storageClass,
      node: listOf(nodes),
      pool,
      replicas,
      encrypted: encrypted === 'yes',
      'leave-snapshots': leave === 'yes',
    }),
  fieldsOf: () => [
    {
      name: 'storageClass',
      label: 'Storage class',
      kind: 'choice',
      useOptions: useClassOptions,
      placeholder: 'Unchanged',
    },
    {
      name: 'pool',
      label: 'Pool',
      kind: 'text',
      hint: 'Leave empty to keep it, or to follow a new class.',
    },
    {
      name: 'replicas',
      label: 'Replicas',
      kind: 'number',
      hint: 'Leave empty to keep the count, or to follow a new class.',
    },
    {
      name: 'nodes',
      label: 'Nodes',
      kind: 'text',
      hint: 'One for each replica, such as n1, n2. Leave empty to prefer the current nodes.',
    },
    { name: 'encrypted', label: 'Use only encrypted pools', kind: 'flag' },
    {
      name: 'leave',
      label: 'Leave snapshots in the old pool, and delete scheduled ones',
      kind: 'flag',
    },
  ],
  async run({ meta }, { encrypted, leave, nodes, pool = '', replicas, storageClass = '' }, dryRun) {
    const request = {
      volume: meta.name,
      storageClass,
      pool,
      nodes: listOf(nodes),
      replicas: Number(replicas ?? 0),
      encrypted: encrypted === 'yes',
      leaveSnapshots: leave === 'yes',
      dryRun,
      ...sameResource(meta),
    }

    const { summary, warnings } = await callApi(migrateVolume, request)
    return [summary, ...warnings].join('; ')
  },
}

const addCopy: Action<Volume> = {
  title: 'Add replica',
  done: 'gets a replica',
  method: 'AddReplica',
  commandOf: ({ meta }, { to }) => cli('volume replica add', [meta.name], { node: to }),
  fieldsOf: () => [toNode],
  async run({ meta }, { to = '' }, dryRun) {
    const { placementReport } = await callApi(addReplica, {
      volume: meta.name,
      node: to,
      dryRun,
      ...sameResource(meta),
    })

    return place(placementReport, 'one more replica')
  },
}

const removeCopy: Action<Volume> = {
  title: 'Remove replica',
  done: 'has one replica fewer',
  method: 'RemoveReplica',
  commandOf: ({ meta }, { node }) => cli('volume replica remove', [meta.name], { node }),
  fieldsOf: (volumes) => [sharedNode('node', 'Replica on')(volumes)],
  async run({ meta }, { node = '' }, dryRun) {
    const { deletions } = await callApi(removeReplica, {
      volume: meta.name,
      node,
      dryRun,
      ...sameResource(meta),
    })

    return withDeletedSnapshots(`removes the replica on ${node}`, deletions)
  },
}

const attach: Action<Volume> = {
  title: 'Attach',
  done: 'is attached',
  method: 'AttachVolume',
  commandOf: ({ meta }, { node }) => cli('volume attach', [meta.name], { node }),
  fieldsOf: ([volume]) => [
    {
      name: 'node',
      label: 'To node',
      kind: 'host',
      initial: volume ? (nodesOf(volume)[0] ?? '') : '',
    },
  ],
  async run({ meta }, { node = '' }, dryRun) {
    await callApi(attachVolume, { volume: meta.name, node, dryRun, ...sameResource(meta) })
    return `becomes writable on ${node}`
  },
}

const detach: Action<Volume> = {
  title: 'Detach',
  done: 'is detached',
  method: 'DetachVolume',
  commandOf: ({ meta }) => cli('volume detach', [meta.name]),
  async run({ meta, status: { attachments = [] } }, _, dryRun) {
    await callApi(detachVolume, { volume: meta.name, dryRun, ...sameResource(meta) })
    return attachments.length === 0
      ? 'is not attached'
      : `no longer used on ${attachments.map(({ node }) => node).join(', ')}`
  },
}

const verify: Action<Volume> = {
  title: 'Verify replicas',
  done: 'is being verified',
  method: 'VerifyVolume',
  commandOf: ({ meta }) => cli('volume verify', [meta.name]),
  async run({ meta, spec }, _, dryRun) {
    await callApi(verifyVolume, { volume: meta.name, dryRun, ...sameResource(meta) })
    return `reads all ${bytes(spec.sizeBytes)} of each replica, changes nothing`
  },
}

const resolve: Action<Volume> = {
  title: 'Resolve split brain',
  done: 'is resynchronizing',
  method: 'ResolveSplitBrain',
  commandOf: ({ meta }, { node }) => cli('volume resolve', [meta.name], { discard: node }),
  loses: true,
  isForOne: true,
  fieldsOf: (volumes) => [sharedNode('node', 'Discard the changes of')(volumes)],
  async run({ meta }, { node = '' }, dryRun) {
    await callApi(resolveSplitBrain, {
      volume: meta.name,
      discardNode: node,
      dryRun,
      ...sameResource(meta),
    })

    return `data written on ${node} since the split is lost`
  },
}

const clone: Action<Volume> = {
  title: 'Clone',
  done: 'is cloned',
  method: 'CloneVolume',
  commandOf: ({ meta }, { name }) => cli('volume clone', [meta.name], { name }),
  isForOne: true,
  fieldsOf: ([volume]) => [
    {
      name: 'name',
      label: 'Name of the new volume',
      kind: 'text',
      initial: nameWith(volume?.meta.name ?? '', 'copy'),
    },
  ],
  async run({ meta, spec }, { name = '' }, dryRun) {
    await callApi(cloneVolume, { volume: meta.name, name, dryRun, ...sameResource(meta) })
    return `${name}, ${bytes(spec.sizeBytes)}`
  },
}

const remove: Action<Volume> = {
  title: 'Delete',
  done: 'is deleted',
  method: 'DeleteVolume',
  commandOf: ({ meta }) => cli('volume delete', [meta.name]),
  loses: true,
  async run({ meta, spec, status }, _, dryRun) {
    const { deletions } = await callApi(deleteVolume, {
      name: meta.name,
      dryRun,
      ...sameResource(meta),
    })

    const copies = status.replicas.filter(isDiskful).length
    return withDeletedSnapshots(
      `${bytes(spec.sizeBytes)} with ${countWithNoun(copies, 'replica')}, permanently deleted`,
      deletions,
    )
  },
}

/** The first few are at hand, the others behind "More". */
export const VOLUME_ACTIONS: readonly Action<Volume>[] = [
  snapshot,
  GROW_VOLUME,
  move,
  remove,
  migrate,
  addCopy,
  removeCopy,
  attach,
  detach,
  clone,
  IMAGE_FROM_VOLUME,
  ...protectionActions('volume'),
  verify,
  resolve,
]
