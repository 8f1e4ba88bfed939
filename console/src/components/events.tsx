/** A list of events, newest first. */
import type { Event } from '@keelson/shared/model'
import { countWithNoun, eventTime, humanizeName } from '../format.ts'
import { State } from './state.tsx'
import { Subject } from './subject.tsx'

export function Events({ of }: { readonly of: readonly Event[] }) {
  return (
    <table class="stacks">
      <caption class="unseen">Events, the newest first</caption>
      <tbody>
        {of.map(({ actor, count = 1, message, reason, sequence, subject, time, type }) => (
          <tr key={sequence}>
            <td class="faint nowrap">{eventTime(time)}</td>
            <td>
              <State tone={type === 'Warning' ? 'warn' : 'ok'}>{humanizeName(reason)}</State>
            </td>
            <td>{count > 1 ? countWithNoun(count, 'time') : <Subject of={subject} />}</td>
            <td class="dim">
              {count > 1 && (
                <>
                  last <Subject of={subject} />:{' '}
                </>
              )}
              {message}
            </td>
            <td class="faint num">{actor}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
