/** Updates the labels of a resource of any kind. */

import { KeelsonError, suggestion } from '@keelson/shared/errors'
import { checkLabels, EXPENDABLE_LABEL, type ObjectMeta } from '@keelson/shared/model'
import { createDraft, type ReadonlyTable, type StateView } from '../../state/index.ts'
import { SCHEDULE_LABEL } from '../backups/backup-job/records.ts'
import { decideUpdateNode } from '../cluster/node/node.ts'
import type { CommandOf, Decision, Labels } from '../common/command.ts'
import { checkVersion, requireFound } from '../common/lookup.ts'
import { refusePrecondition } from '../common/refuse.ts'
import { isScratchVolume } from '../common/scratch-volume.ts'
import type { AnyResource } from '../kind.ts'
import { KINDS } from '../registry.ts'
import { decideUpdateVirtualMachine } from '../vms/vm/update.ts'
import { findVmSnapshot, volumeSnapshotsOf } from '../vms/vm-snapshot/status.ts'

declare module '../common/command.ts' {
  interface Commands {
    readonly UpdateLabels: {
      /** As users call it: "volume". */
      readonly kind: string
      /** For a node-local resource, "node/name", or only the name if it is unique. */
      readonly name: string
      readonly setLabels: Labels
      readonly removeLabels: readonly string[]
      /** 0 does not check. */
      readonly expectedResourceVersion: number
    }
  }
}

/** The resource that users call so; INVALID_ARGUMENT with the nearest word if there is none. */
export function findResource(word: string): AnyResource {
  const resources = KINDS.flatMap(({ resource }) => resource ?? [])
  const resource = resources.find(({ noun }) => noun === word)
  if (resource) return resource

  const nouns = resources.map(({ noun }) => noun)
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `kind: "${word}" has no labels${suggestion(word, nouns)}`,
  )
}

/**
 * Sets and removes labels. Nothing is rescheduled and no node is notified: labels take effect at
 * the next decision or evaluation. The outcome has the record's ID.
 */
export function decideUpdateLabels(state: StateView, command: CommandOf<'UpdateLabels'>): Decision {
  const { kind: word, name, stamp } = command
  const { find, kind } = findResource(word)
  const table = state.table(kind) as unknown as ReadonlyTable<{ readonly meta: ObjectMeta }>
  const id = find?.(state, name, '') ?? name
  const record = requireFound(table.get(id), word, name)
  checkVersion(word, name, record.meta, command.expectedResourceVersion)

  // Label changes on nodes and VMs need additional handling.
  if (kind === 'node') return decideUpdateNode(state, { ...command, type: 'UpdateNode', node: id })

  if (kind === 'virtualMachine') {
    return decideUpdateVirtualMachine(state, { ...command, type: 'UpdateVirtualMachine' })
  }

  const before = record.meta.labels
  const labels: Record<string, string> = { ...before, ...command.setLabels }
  for (const key of command.removeLabels) delete labels[key]

  // A snapshot that is pinned against retention must survive a drain too.
  if (SCHEDULE_LABEL in before && !(SCHEDULE_LABEL in labels)) delete labels[EXPENDABLE_LABEL]

  checkLabels(labels)

  // Otherwise a tenant could keep a scratch volume that exceeds its quota.
  if (kind === 'volume' && isScratchVolume(record.meta)) {
    refusePrecondition(
      `volume "${name}" belongs to a restore test`,
      'to keep the data, restore the backup',
    )
  }

  const draft = createDraft(state, stamp)
  const keys = Object.keys(labels)
  const isSame = keys.length === Object.keys(before).length
  if (isSame && keys.every((key) => labels[key] === before[key])) {
    return draft.decision({ name: id })
  }

  draft.put(kind, id, { ...record, meta: { ...record.meta, labels } } as never)

  // Labels decide whether a snapshot is expendable, so all its parts must agree.
  if (kind === 'vmSnapshot') {
    for (const member of volumeSnapshotsOf(state, findVmSnapshot(state, id))) {
      draft.put('snapshot', member.meta.name, { ...member, meta: { ...member.meta, labels } })
    }
  }

  draft.event('Normal', 'Labelled', `${word}/${id}`, JSON.stringify(labels))
  return draft.decision({ name: id })
}
