/** The conditions and event history in a resource's detail panel. */
import type { Condition, Event } from '@keelson/shared/model'
import { Section } from '../../components/index.ts'
import { eventTime, formatDateTime, humanizeName } from '../../format.ts'

/** What is not as it should be, in the coordinator's words. */
export function Conditions({ of }: { readonly of: readonly Condition[] }) {
  return (
    <>
      {of
        .filter(
          ({ message, status, type }) => (status !== 'True' || type === 'Held') && message !== '',
        )
        .map(({ message, type }) => (
          <p key={type} class="note warn">
            {type === 'Held' && 'This VM cannot run: '}
            {message}
          </p>
        ))}
    </>
  )
}

/** What happened to one thing. */
export function History({ of }: { readonly of: readonly Event[] }) {
  if (of.length === 0) return null
  return (
    <Section title="Recent events">
      <ul class="log">
        {of.map(({ message, reason, sequence, time }) => (
          <li key={sequence}>
            <time class="faint" title={formatDateTime(time)}>
              {eventTime(time)}
            </time>{' '}
            {humanizeName(reason)}: <bdi>{message}</bdi>
          </li>
        ))}
      </ul>
    </Section>
  )
}
