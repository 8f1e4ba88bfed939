/** The page that lists the cluster's events, newest first. The URL holds the filters and the page. */
import { listEvents } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { cli } from '../commands/index.ts'
import { CopyCommand, Events, QueryView, Section } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { type HashRoute, setQuery } from '../route.ts'

const PAGE_SIZE = 100

export function EventsPage({ query }: HashRoute): JSX.Element {
  const subject = query.get('subject')?.trim() ?? ''
  const warningsOnly = query.has('warnings')
  const before = Number(query.get('before'))
  const request = {
    subject,
    warningsOnly,
    newestFirst: true,
    pageSize: PAGE_SIZE,
    ...(before > 0 && { beforeSequence: before }),
  }

  const page = useQuery(listEvents, request, { on: ['event'], keepsShown: true })
  const oldest = page.value?.events.length === PAGE_SIZE ? page.value.firstSequence : undefined
  return (
    <div class="page">
      <header class="title">
        <h1>Events</h1>
        <Filters query={query} />
        <span class="acts">
          <button
            type="button"
            class="button"
            disabled={!before}
            onClick={() => setQuery({ before: '' })}
          >
            Newest
          </button>
          <button
            type="button"
            class="button"
            disabled={!oldest}
            onClick={() => setQuery({ before: String(oldest) })}
          >
            Older
          </button>
          <CopyCommand command={cli('event list', [], { subject, warnings: warningsOnly })} />
        </span>
      </header>
      <div class="grid">
        <Section title="Newest first">
          <QueryView of={page}>
            {({ events }) =>
              events.length > 0 ? <Events of={events} /> : <p class="dim">No events match.</p>
            }
          </QueryView>
        </Section>
      </div>
    </div>
  )
}

function Filters({ query }: Pick<HashRoute, 'query'>): JSX.Element {
  return (
    <>
      <input
        type="text"
        class="text-filter"
        size={26}
        aria-label="Resource"
        placeholder="Resource, such as vm/web"
        autocapitalize="off"
        value={query.get('subject') ?? ''}
        onInput={(event) => setQuery({ subject: event.currentTarget.value, before: '' })}
      />
      <select
        aria-label="Type"
        value={query.get('warnings') ?? ''}
        onChange={(event) => setQuery({ warnings: event.currentTarget.value, before: '' })}
      >
        <option value="">All events</option>
        <option value="only">Warnings</option>
      </select>
    </>
  )
}
