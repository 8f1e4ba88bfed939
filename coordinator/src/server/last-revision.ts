/**
 * Remembers in the data directory how far the store has come. A store that is then found further
 * back was rolled back by hand, because Keelson's own restores raise the revision.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import type { StateView } from '../state/index.ts'

/** The newest durable state that this coordinator has seen. */
export interface LastRevision {
  /** Whether the state is older than that, and no leader has noticed it. */
  isRolledBack(state: StateView): boolean
  /** Takes the state of a leader or a standby. Raises if the term ends or the disk is full. */
  note(term: Term): Promise<void>
}

interface Seen {
  readonly clusterId: string
  readonly revision: number
  readonly time: number
}

const FILE = 'last-revision.json'

/** The file is not synced. Without it, the first node that connects shows a rollback. */
export async function openLastRevision(directory: string, clock: Clock): Promise<LastRevision> {
  const path = join(directory, FILE)
  let seen: Seen | undefined = await readFile(path, 'utf8')
    .then(JSON.parse)
    .catch(() => undefined)

  function isRolledBack({ cluster, revision }: StateView): boolean {
    const { clusterId, rolledBackAt = 0 } = cluster.get('info') ?? {}
    if (!seen || seen.clusterId !== clusterId) return false

    // Another coordinator may have noticed it while this one was down.
    return revision < seen.revision && rolledBackAt < seen.time
  }

  return {
    isRolledBack,
    async note({ pipeline: { settled, state } }) {
      const { revision } = state
      const clusterId = state.cluster.get('info')?.clusterId
      if (!clusterId || revision === seen?.revision || isRolledBack(state)) return

      // Memory may be ahead of the store, and a crash must not look like a rollback.
      await settled()
      seen = { clusterId, revision, time: clock.now() }
      await writeFile(path, `${JSON.stringify(seen)}\n`, { mode: 0o600 })
    },
  }
}
