/** Puts the archive between the dispatcher and the agents' connections. */
import { KeelsonError } from '@keelson/shared/errors'
import { ARCHIVE_CAPABILITY, type CoordinatorMessage, type Hello } from '@keelson/shared/model'
import type { AgentLink, AgentSession, Dispatcher } from '../dispatch/index.ts'
import type { Archiver, JoinedSession } from './archiver.ts'

/** The same dispatcher, whose sessions carry the log, and whose orders wait for it. */
export function withArchivedOrders(dispatcher: Dispatcher, archiver: Archiver): Dispatcher {
  return {
    ...dispatcher,
    accept: (link) => acceptWithArchive(dispatcher, archiver, link),
    stop(error) {
      archiver.stop()
      dispatcher.stop(error)
    },
  }
}

function acceptWithArchive(
  dispatcher: Dispatcher,
  archiver: Archiver,
  link: AgentLink,
): AgentSession {
  let hello: Hello | undefined
  let joined: JoinedSession | undefined
  let isOver = false

  function leave(): void {
    isOver = true
    joined?.leave()
  }

  function close(error: KeelsonError): void {
    leave()
    link.close(error)
  }

  function deliver(message: CoordinatorMessage): void {
    if (isOver || link.offer(message)) return

    // The archiver is in the middle of a step, and learns of this when the session has ended.
    isOver = true
    link.close(
      new KeelsonError('RESOURCE_EXHAUSTED', 'the agent has stopped reading from its session'),
    )
  }

  function offer(message: CoordinatorMessage): boolean {
    if (message.type === 'desired' || message.type === 'delta') {
      archiver.beforeOrder(link.node, () => deliver(message))
      return true
    }

    if (!link.offer(message)) return false

    // A Welcome shows that the dispatcher has checked the Hello.
    if (message.type === 'welcome' && !isOver && hello?.capabilities.includes(ARCHIVE_CAPABILITY)) {
      joined = archiver.join({
        hello,
        isHeld: message.welcome.confirmsHistory !== true,
        send: (write) => deliver({ type: 'archive', ...write }),
      })
    }

    return true
  }

  const session = dispatcher.accept({ ...link, offer, close })
  return {
    receive(message) {
      if (message.type === 'hello') hello ??= message.hello
      if (message.type !== 'archive' || !joined) return session.receive(message)

      joined.answered(message)
      return Promise.resolve()
    },
    ended() {
      leave()
      session.ended()
    },
  }
}
