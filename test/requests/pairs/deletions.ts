/** Checks that users lose nothing that the dry runs of their requests did not name. */
import { isHidden, isImageCopy, localName, type ObjectMeta } from '@keelson/shared/model'
import type { StateView } from '../../../coordinator/src/state/index.ts'
import type { Request } from '../random-requests.ts'

/** The parts of a response that announce deletions. */
export interface DryRun {
  readonly deletions?: { readonly volumes: string[]; readonly snapshots: string[] }
  readonly deletionPlan?: { readonly resources: string[] }
}

/** Follows VMs, volumes, snapshots and backups from the moment that they hold a user's data. */
export interface DeletionCheck {
  /** Records the dry run of an accepted request. */
  allow(state: StateView, request: Request, caller: string, dryRun: DryRun): void
  unannounced(state: StateView): readonly string[]
}

const DELETED_NOUNS: Readonly<Partial<Record<string, string>>> = {
  DeleteVirtualMachine: 'vm',
  DeleteVolume: 'volume',
  DeleteSnapshot: 'snapshot',
}

/** Begins with the resources that the first call of `unannounced` finds. */
export function createDeletionCheck(): DeletionCheck {
  const allowed = new Set<string>()
  const valued = new Map<string, string>()

  return {
    allow(state, [method, fields], caller, { deletionPlan, deletions }) {
      const noun = DELETED_NOUNS[method]
      if (noun) allowed.add(`${noun}/${(fields as { name: string }).name}`)

      for (const kind of ['volume', 'snapshot'] as const) {
        // A response shortens a name that is unique among those that the caller sees.
        const visible = state
          .table(kind)
          .sortedIds()
          .filter((id) => id.startsWith(caller))

        for (const name of deletions?.[`${kind}s`] ?? []) {
          allowed.add(`${kind}/${visible.find((id) => localName(id) === name) ?? name}`)
        }
      }

      for (const subject of deletionPlan?.resources ?? []) allowed.add(subject)
    },

    unannounced(state) {
      const present = new Set<string>()
      for (const [noun, meta, holdsData] of resourcesOf(state)) {
        if (meta.deletionRequestedAt !== undefined) continue

        present.add(meta.uid)
        if (holdsData) valued.set(meta.uid, `${noun}/${meta.name}`)
      }

      // Naming a VM snapshot names the snapshots of its disks.
      for (const { meta, status } of state.table('vmSnapshot').values()) {
        if (!allowed.has(`vm-snapshot/${meta.name}`)) continue

        for (const { snapshot } of status.disks) allowed.add(`snapshot/${snapshot}`)
      }

      return [...valued]
        .filter(([uid, subject]) => !present.has(uid) && !allowed.has(subject))
        .map(([, subject]) => `${subject} was deleted, but no dry run named it`)
    },
  }
}

function* resourcesOf(state: StateView): Generator<[string, ObjectMeta, holdsData: boolean]> {
  // An operation that fails removes what it was creating.
  const starts = state.runningOperations().map(({ meta }) => meta.createdAt)
  const isFinished = ({ createdAt }: ObjectMeta): boolean => starts.every((at) => createdAt < at)

  for (const { meta, status } of state.virtualMachines.values()) {
    yield ['vm', meta, status.phase === 'Running']
  }

  for (const { meta, status } of state.volumes.values()) {
    const isInternal = isImageCopy(meta.name) || status.temporaryFor !== undefined
    const isRestoring = status.conditions.some(({ type }) => type === 'Restoring')
    yield [
      'volume',
      meta,
      status.phase === 'Ready' && isFinished(meta) && !isInternal && !isRestoring,
    ]
  }

  for (const { meta, status } of state.snapshots.values()) {
    yield ['snapshot', meta, status.phase === 'Ready' && !isHidden(meta.name)]
  }

  for (const { meta, status } of state.table('dataBackup').values()) {
    yield ['backup', meta, status.phase === 'Ready']
  }
}
