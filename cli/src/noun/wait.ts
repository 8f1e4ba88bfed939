/** Builds the function that waits until a resource of some kind is ready or deleted. */
import { contractOf, type MessageOf, type ResourceName, requestFor } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { type Resource as Listed, type Wait, type WaitStatus, waitFor } from '../client/index.ts'
import { type Resource, subjectOf } from '../resource/index.ts'
import type { Session } from '../verb/index.ts'

/** The condition to wait for, and how progress is shown. */
export interface WaiterDefinition<R extends ResourceName, T = MessageOf<R>>
  extends Pick<Resource<R>, 'kind' | 'resource'> {
  /** What `isReady` means, for the message after a timeout. */
  readonly state?: string | undefined
  isReady(item: T): boolean
  standing(item: T): WaitStatus
}

/** A function that waits until one is ready, or gone; it raises as `waitFor` does. */
export function waiterFor<R extends ResourceName>(
  waiting: WaiterDefinition<R>,
): (session: Session, item: MessageOf<R>, goal: 'ready' | 'gone') => Promise<MessageOf<R>> {
  const { isReady, kind, resource, standing } = waiting
  const { item: field, watch } = contractOf(resource)
  type Item = MessageOf<R> & Listed

  return async (session, initial, goal) => {
    const client = await session.client()
    const verdict = (item: Item) =>
      item.meta?.deletionRequestedAt
        ? new KeelsonError('ABORTED', `${kind.singular} "${kind.id(item)}" is being deleted`)
        : isReady(item)
          ? 'done'
          : 'waiting'

    const wait: Wait<Item> = {
      subject: subjectOf(kind, initial),
      initial: initial as Item,
      async *watch(resourceVersion, signal) {
        const request = requestFor(watch, { resourceVersion })
        for await (const step of client.stream(watch, request, signal)) {
          const { [field]: item } = step as unknown as Readonly<Record<string, Item | undefined>>
          yield { ...step, item }
        }
      },
      standing,
      ...(goal === 'gone' ? {} : { verdict, goal: waiting.state ?? 'ready' }),
    }

    const { progress, terminal, timeoutMs } = session
    return waitFor(wait, { timeoutMs, progress, clock: terminal.clock, signal: terminal.signal })
  }
}
