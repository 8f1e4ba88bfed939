/** The page that lists audit log entries, newest first. The URL holds the filters and the page. */
import type { AuditEntry, AuditOutcome } from '@keelson/shared/model'
import { listAuditEntries } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { cli } from '../commands/index.ts'
import { type Column, CopyCommand, QueryView, Section, State, Table } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { countWithNoun } from '../format.ts'
import { type HashRoute, setQuery } from '../route.ts'

const OUTCOMES: readonly AuditOutcome[] = ['Succeeded', 'Denied', 'Failed']
const FILTERS = { actor: 'Actor', tenant: 'Tenant', method: 'Method', target: 'Target' } as const

const COLUMNS: readonly Column<AuditEntry>[] = [
  ['Time (UTC)', ({ time }) => new Date(time).toISOString().slice(0, 19).replace('T', ' ')],
  [
    'Actor',
    ({ actor, role, tokenId }) => <span title={`${role} ${tokenId}`}>{actor}</span>,
    'strong',
  ],
  ['Tenant', ({ tenant }) => tenant],
  ['Address', ({ address }) => address],
  ['Method', ({ method }) => method],
  ['Target', ({ target }) => target],
  [
    'Outcome',
    ({ outcome }) => <State tone={outcome === 'Succeeded' ? 'ok' : 'warn'}>{outcome}</State>,
  ],
  ['Details', detailsOf, 'dim'],
]

function detailsOf({ code, count, parameters }: AuditEntry): string {
  return [count && countWithNoun(count, 'call'), code !== 'OK' && code, parameters]
    .filter(Boolean)
    .join(', ')
}

export function Audit({ query }: HashRoute): JSX.Element {
  const outcome = OUTCOMES.find((one) => one === query.get('outcome'))
  const before = Number(query.get('before'))
  const filters = Object.fromEntries(Object.keys(FILTERS).map((key) => [key, query.get(key) ?? '']))
  const flags = {
    ...filters,
    outcome: outcome?.toLowerCase(),
    before: before > 0 && String(before),
  }

  const request = {
    ...filters,
    ...(outcome && { outcome }),
    ...(before > 0 && { beforeSequence: before }),
  }

  const page = useQuery(listAuditEntries, request, { everyMs: 5_000, keepsShown: true })
  const oldest = page.value?.more ? page.value.entries[0]?.sequence : undefined
  return (
    <div class="page">
      <header class="title">
        <h1>Audit log</h1>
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
          <CopyCommand command={cli('audit list', [], flags)} />
        </span>
      </header>
      <div class="grid">
        <Section title="Entries">
          <QueryView of={page}>
            {({ entries }) => (
              <Table
                caption="Audit entries, the newest first"
                columns={COLUMNS}
                rows={entries.toReversed()}
                empty="No entries match."
              />
            )}
          </QueryView>
        </Section>
      </div>
    </div>
  )
}

function Filters({ query }: Pick<HashRoute, 'query'>): JSX.Element {
  return (
    <>
      {Object.entries(FILTERS).map(([key, label]) => (
        <input
          key={key}
          type="text"
          class="text-filter"
          size={10}
          aria-label={label}
          placeholder={label}
          value={query.get(key) ?? ''}
          onInput={(event) => setQuery({ [key]: event.currentTarget.value, before: '' })}
        />
      ))}
      <select
        aria-label="Outcome"
        value={query.get('outcome') ?? ''}
        onChange={(event) => setQuery({ outcome: event.currentTarget.value, before: '' })}
      >
        <option value="">All outcomes</option>
        {OUTCOMES.map((outcome) => (
          <option key={outcome}>{outcome}</option>
        ))}
      </select>
    </>
  )
}
