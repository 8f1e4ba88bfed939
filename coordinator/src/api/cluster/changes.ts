/** Streams change notifications, so that clients know when to reload their data. */
import type { ClusterServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { RecordKind } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

/** Changes within this interval are coalesced, because faster list updates are unreadable. */
const TOGETHER_MS = 250

/** Kinds that are called otherwise in subjects of events. */
const WORDS: Readonly<Partial<Record<RecordKind, string>>> = {
  virtualMachine: 'vm',
  sshKey: 'ssh-key',
  dataBackup: 'backup',
  dataBackupTarget: 'backup-target',
  notificationTarget: 'notification-target',
}

/** A refused call writes these too. A page that reloaded after its own would never stop. */
const UNANNOUNCED: ReadonlySet<string> = new Set([
  'position',
  'securityAudit',
  'securityAuditExpiry',
  'terms',
])

/** The handler of ClusterService for changes. */
export function changeHandlers(
  current: CurrentTerm,
  clock: Clock,
): Pick<ServiceHandlers<typeof ClusterServiceService>, 'watchChanges'> {
  return {
    async *watchChanges(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const over = new AbortController()
      const signal = AbortSignal.any([context.signal, over.signal])
      let { revision } = pipeline.state
      const kinds = new Set<string>()
      let news = Promise.withResolvers<boolean>()

      const collect = async () => {
        for await (const commit of pipeline.feed.follow(revision, signal)) {
          const changes = commit.changes.filter(({ kind }) => !UNANNOUNCED.has(kind))
          if (changes.length === 0) continue

          revision = commit.revision
          for (const { kind } of changes) kinds.add(WORDS[kind] ?? kind)
          news.resolve(true)
        }
      }

      await pipeline.settled()
      yield { resourceVersion: BigInt(revision), kinds: [] }

      const ended = collect().then(() => false)

      // The error surfaces in the wait for changes, which may not be active at that moment.
      ended.catch(() => undefined)

      try {
        while (await Promise.race([news.promise, ended])) {
          await sleep(clock, TOGETHER_MS, signal).catch(() => undefined)
          if (signal.aborted) return

          news = Promise.withResolvers()

          const changed = [...kinds].sort()
          kinds.clear()
          yield { resourceVersion: BigInt(revision), kinds: changed }
        }
      } finally {
        over.abort()
      }
    },
  }
}
