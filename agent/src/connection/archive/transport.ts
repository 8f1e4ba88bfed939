/** Takes the archive's messages out of the agent's session, which knows nothing of them. */
import { errorChain } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import {
  type AgentMessage,
  ARCHIVE_CAPABILITY,
  type ArchiveWrite,
  type CoordinatorMessage,
} from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { SessionLink, SessionTransport } from '../session/index.ts'
import type { ArchiveDisk } from './disk.ts'
import { type Keeper, openKeeper } from './keeper.ts'

/** What a keeper needs besides its connection. */
export interface ArchiveOptions {
  readonly disk: ArchiveDisk
  readonly clock: Clock
  readonly log: Pick<Logger, 'warn'>
}

/** How long a write to the archive may delay an order or a new session. */
const PATIENCE_MS = 250

/** The same transport, for a node that keeps an archive if the leader asks it to. */
export function withArchive(inner: SessionTransport, options: ArchiveOptions): SessionTransport {
  const { clock, disk, log } = options
  const opened = openKeeper(disk, (err) => log.warn({ err }, 'cannot use the state archive'))
  let isStuck = false

  /** A disk that has once been too slow delays nothing more, until it has caught up. */
  async function awaitWrites(pending: Promise<unknown>): Promise<void> {
    if (isStuck) return

    await new Promise<void>((resolve) => {
      const timer = clock.after(PATIENCE_MS, () => {
        isStuck = true
        resolve()
      })

      void pending.then(() => {
        isStuck = false
        timer.cancel()
        resolve()
      })
    })
  }

  async function answer(keeper: Keeper, link: SessionLink, write: ArchiveWrite): Promise<void> {
    let refusal = ''
    try {
      await keeper.write(write)
    } catch (error) {
      log.warn({ err: error }, 'cannot write the state archive')
      refusal = errorChain(error)
    }

    // If the connection has closed, the next Hello says where the log ends.
    await link.send({ type: 'archive', id: write.id, refusal }).catch(() => undefined)
  }

  async function* incoming(keeper: Keeper, link: SessionLink): AsyncGenerator<CoordinatorMessage> {
    let isConfirmed = false
    for await (const message of link) {
      if (message.type === 'welcome') isConfirmed = message.welcome.confirmsHistory === true

      if (message.type === 'archive') {
        // The log may be the last copy of a history that this coordinator lacks.
        if (isConfirmed) void answer(keeper, link, message)
        continue
      }

      // An order follows its transactions, so the node does nothing that its log cannot explain.
      const pending = (message.type === 'desired' || message.type === 'delta') && keeper.pending()
      if (pending) await awaitWrites(pending)

      yield message
    }
  }

  return {
    async connect(signal) {
      const keeper = await opened
      const pending = keeper.pending()
      if (pending) await awaitWrites(pending)

      const link = await inner.connect(signal)
      return {
        [Symbol.asyncIterator]: () => incoming(keeper, link),
        send: (message) => link.send(withArchiveInHello(message, keeper)),
        close: () => link.close(),
      }
    },
  }
}

function withArchiveInHello(message: AgentMessage, keeper: Keeper): AgentMessage {
  if (message.type !== 'hello') return message

  const capabilities = [...message.hello.capabilities, ARCHIVE_CAPABILITY]
  return { ...message, hello: { ...message.hello, capabilities, ...keeper.describe() } }
}
