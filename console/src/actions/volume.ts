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
import { listOf, useClassOptions } from '../forms/index.ts'
import type { Action, Field } from './action.ts'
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
  fieldsOf: () => [
    {
      name: 'end',
      label: 'Name suffix',
      kind: 'text',
      initial: stampNow(),
      hint: 'Appended to the name of the volume.',
    },
  ],
  async run({ meta }, { end = '' }, { send }) {
    const name = nameWith(meta.name, end)
    await send(createSnapshot, { name, volume: meta.name, expectedSourceUid: meta.uid })
    return `snapshot ${name}`
  },
}

/** Enlarges a volume. */
export const GROW_VOLUME: Action<Volume> = {
  title: 'Grow',
  done: 'grows',
  method: 'ResizeVolume',
  fieldsOf: (volumes) => {
    const largest = Math.max(...volumes.map(({ spec }) => spec.sizeBytes))
    const initial = `${Math.ceil((largest * 1.5) / 2 ** 30)}GiB`
    return [{ name: 'size', label: 'New size', kind: 'size', initial }]
  },
  async run({ meta, spec }, { size = '' }, { send }) {
    const sizeBytes = parseSize(size)
    await send(resizeVolume, { name: meta.name, sizeBytes, ...sameSpec(meta) })
    return `from ${bytes(spec.sizeBytes)} to ${bytes(sizeBytes)}`
  },
}

const move: Action<Volume> = {
  title: 'Move',
  done: 'moves',
  method: 'MoveReplica',
  fieldsOf: (volumes) => [sharedNode('from', 'Replica on')(volumes), toNode],
  async run({ meta }, { from = '', to = '' }, { send }) {
    const question = {
      volume: meta.name,
      fromNode: from,
      toNode: to,
      requireDetached: true,
      ...sameResource(meta),
    }

    const { placementReport } = await send(moveReplica, question)
    return place(placementReport, `away from ${from}`)
  },
}

const migrate: Action<Volume> = {
  title: 'Change storage',
  done: 'is being migrated',
  method: 'MigrateVolume',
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
      flag: 'leave-snapshots',
      label: 'Leave snapshots in the old pool, and delete scheduled ones',
      kind: 'flag',
    },
  ],
  async run(
    { meta },
    { encrypted, leave, nodes, pool = '', replicas, storageClass = '' },
    { send },
  ) {
    const request = {
      volume: meta.name,
      storageClass,
      pool,
      nodes: listOf(nodes),
      ...(replicas && { replicas: Number(replicas) }),
      encrypted: encrypted === 'yes',
      leaveSnapshots: leave === 'yes',
      ...sameResource(meta),
    }

    const { summary, warnings } = await send(migrateVolume, request)
    return [summary, ...warnings].join('; ')
  },
}

const addCopy: Action<Volume> = {
  title: 'Add replica',
  done: 'gets a replica',
  method: 'AddReplica',
  fieldsOf: () => [toNode],
  async run({ meta }, { to = '' }, { send }) {
    const { placementReport } = await send(addReplica, {
      volume: meta.name,
      node: to,
      ...sameResource(meta),
    })

    return place(placementReport, 'one more replica')
  },
}

const removeCopy: Action<Volume> = {
  title: 'Remove replica',
  done: 'has one replica fewer',
  method: 'RemoveReplica',
  fieldsOf: (volumes) => [sharedNode('node', 'Replica on')(volumes)],
  async run({ meta }, { node = '' }, { send }) {
    await send(removeReplica, {
      volume: meta.name,
      node,
      ...sameResource(meta),
    })

    return `removes the replica on ${node}`
  },
}

const attach: Action<Volume> = {
  title: 'Attach',
  done: 'is attached',
  method: 'AttachVolume',
  fieldsOf: ([volume]) => [
    {
      name: 'node',
      label: 'To node',
      kind: 'host',
      initial: volume ? (nodesOf(volume)[0] ?? '') : '',
    },
  ],
  async run({ meta }, { node = '' }, { send }) {
    await send(attachVolume, { volume: meta.name, node, ...sameResource(meta) })
    return `becomes writable on ${node}`
  },
}

const detach: Action<Volume> = {
  title: 'Detach',
  done: 'is detached',
  method: 'DetachVolume',
  async run({ meta, status: { attachments = [] } }, _, { send }) {
    await send(detachVolume, { volume: meta.name, ...sameResource(meta) })
    return attachments.length === 0
      ? 'is not attached'
      : `no longer used on ${attachments.map(({ node }) => node).join(', ')}`
  },
}

const verify: Action<Volume> = {
  title: 'Verify replicas',
  done: 'is being verified',
  method: 'VerifyVolume',
  async run({ meta, spec }, _, { send }) {
    await send(verifyVolume, { volume: meta.name, ...sameResource(meta) })
    return `reads all ${bytes(spec.sizeBytes)} of each replica, changes nothing`
  },
}

const resolve: Action<Volume> = {
  title: 'Resolve split brain',
  done: 'is resynchronizing',
  method: 'ResolveSplitBrain',
  loses: true,
  isForOne: true,
  fieldsOf: (volumes) => [sharedNode('node', 'Discard the changes of')(volumes)],
  async run({ meta }, { node = '' }, { send }) {
    await send(resolveSplitBrain, {
      volume: meta.name,
      discardNode: node,
      ...sameResource(meta),
    })

    return `data written on ${node} since the split is lost`
  },
}

const clone: Action<Volume> = {
  title: 'Clone',
  done: 'is cloned',
  method: 'CloneVolume',
  isForOne: true,
  fieldsOf: ([volume]) => [
    {
      name: 'name',
      label: 'Name of the new volume',
      kind: 'text',
      initial: nameWith(volume?.meta.name ?? '', 'copy'),
    },
  ],
  async run({ meta, spec }, { name = '' }, { send }) {
    await send(cloneVolume, { volume: meta.name, name, ...sameResource(meta) })
    return `${name}, ${bytes(spec.sizeBytes)}`
  },
}

const remove: Action<Volume> = {
  title: 'Delete',
  done: 'is deleted',
  method: 'DeleteVolume',
  loses: true,
  async run({ meta, spec, status }, _, { send }) {
    await send(deleteVolume, {
      name: meta.name,
      ...sameResource(meta),
    })

    const copies = status.replicas.filter(isDiskful).length
    return `${bytes(spec.sizeBytes)} with ${countWithNoun(copies, 'replica')}, permanently deleted`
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
