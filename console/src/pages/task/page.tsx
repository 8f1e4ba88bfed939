/** The page that lists running and finished tasks. The URL holds the filters and the page. */
import { listOperations } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { CopyCommand, QueryView } from '../../components/index.ts'
import { equalsCondition, filterToCliCommand, useQuery } from '../../data/index.ts'
import { count } from '../../format.ts'
import { type HashRoute, setQuery } from '../../route.ts'
import { OPERATION_PHASES } from '../../status-labels.ts'
import { InternalToggle } from '../resource-list/index.ts'
import { TaskTable } from './table.tsx'

const PAGE_SIZE = 100
const TEXT_FILTERS = { user: 'User', tenant: 'Tenant', subject: 'Resource, such as vm/web' }

export function Tasks({ query }: HashRoute): JSX.Element {
  const { internal, page = '', phase, subject = '', tenant, user } = Object.fromEntries(query)
  const fields = { phase, startedBy: user && `user/${user}`, 'meta.tenant': tenant }
  const where = Object.entries(fields).flatMap(([field, value]) =>
    value ? equalsCondition(field, value.trim()) : [],
  )

  const request = {
    where,
    subject: subject.trim(),
    hideInternal: !internal,
    pageToken: page,
    pageSize: PAGE_SIZE,
    countTotal: true,
  }

  const answer = useQuery(listOperations, request, {
    on: ['operation'],
    everyMs: 10_000,
    keepsShown: true,
  })

  const { nextPageToken, totalSize } = answer.value ?? {}
  const conditions = subject ? [...where, equalsCondition('subject', request.subject)] : where

  return (
    <div class="page">
      <header class="title">
        <h1>Tasks</h1>
        <span class="sub">{totalSize !== undefined && count(totalSize)}</span>
        <span class="acts">
          <button
            type="button"
            class="button"
            disabled={!page}
            onClick={() => setQuery({ page: '' })}
          >
            Newest
          </button>
          <button
            type="button"
            class="button"
            disabled={!nextPageToken}
            onClick={() => setQuery({ page: nextPageToken })}
          >
            Older
          </button>
          <CopyCommand
            command={filterToCliCommand('operation', { nameFilter: '', where: conditions }, '')}
          />
        </span>
      </header>
      <Filters query={query} />
      <div class="grid">
        <div>
          <QueryView of={answer}>{({ operations }) => <TaskTable of={operations} />}</QueryView>
        </div>
      </div>
    </div>
  )
}

function Filters({ query }: Pick<HashRoute, 'query'>): JSX.Element {
  return (
    <div class="filter">
      {Object.entries(TEXT_FILTERS).map(([key, label]) => (
        <input
          key={key}
          type="text"
          class="text-filter"
          size={Math.max(10, label.length)}
          aria-label={label}
          placeholder={label}
          autocapitalize="off"
          value={query.get(key) ?? ''}
          onInput={(event) => setQuery({ [key]: event.currentTarget.value, page: '' })}
        />
      ))}
      <select
        aria-label="State"
        value={query.get('phase') ?? ''}
        onChange={(event) => setQuery({ phase: event.currentTarget.value, page: '' })}
      >
        <option value="">All states</option>
        {Object.entries(OPERATION_PHASES).map(([phase, [, word]]) => (
          <option key={phase} value={phase}>
            {word}
          </option>
        ))}
      </select>
      <InternalToggle />
    </div>
  )
}
