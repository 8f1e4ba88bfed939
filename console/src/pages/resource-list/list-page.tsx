/** The generic resource list page, with filter, sorting, selection and bulk actions. */
import { callApi } from '@keelson/shared/web'
import { useMemo } from 'preact/hooks'
import { ActionButtons, type Managed, NEW_RESOURCE } from '../../actions/index.ts'
import { cli } from '../../commands/index.ts'
import { CopyCommand, List, QueryView, usePageKeys } from '../../components/index.ts'
import {
  filterToCliCommand,
  hasFilterTerm,
  type PagedListRequest,
  type PagedListResponse,
  parseFilter,
  type RowSource,
  type StateFilter,
  toggleFilterTerm,
  useFirstRows,
  useTotal,
} from '../../data/index.ts'
import { count, countWithNoun, pluralOf } from '../../format.ts'
import { useRedraw } from '../../redraw.ts'
import type { HashRoute } from '../../route.ts'
import { setQuery } from '../../route.ts'
import { selectionHref } from './detail.tsx'
import { InternalToggle } from './internal-toggle.tsx'
import type { ListDefinition } from './kind.ts'

type Of<Row extends Managed, Listed extends PagedListResponse, Notes> = {
  readonly of: ListDefinition<Row, Listed, Notes>
}

/** From this width, all columns fit beside the detail pane. */
const WIDE_PX = 1900

/** The page of a kind. */
export function ResourceListPage<Row extends Managed, Listed extends PagedListResponse, Notes>({
  of: kind,
  path: [, chosen = ''],
  query,
}: Of<Row, Listed, Notes> & HashRoute) {
  const { columns, command, detail: DetailOf, grammar, noun, picked, source } = kind
  const redraw = useRedraw()
  const text = query.get('q') ?? ''
  const filter = parseFilter(text, grammar)
  const always = kind.where ?? []
  const orderBy = query.get('order') ?? kind.orderBy
  const scope = kind.hasInternal ? { hideInternal: !query.has('internal') } : {}
  const question: PagedListRequest = {
    ...scope,
    nameFilter: filter.nameFilter,
    ...(filter.labelSelector && { labelSelector: filter.labelSelector }),
    where: [...always, ...filter.where],
    orderBy,
  }

  const answer = useFirstRows(source, question)
  const all = useTotal(source, { ...scope, where: always })
  const total = answer.value?.totalSize
  const hasRoom = chosen === '' || innerWidth >= WIDE_PX
  const shown = useMemo(
    () => (hasRoom ? columns : columns.slice(0, kind.narrowCount)),
    [columns, hasRoom, kind],
  )

  const isAll = filter.nameFilter === '' && filter.where.length === 0 && !filter.labelSelector

  const pick = (row: Row) => {
    if (!picked.delete(row.meta.name)) picked.set(row.meta.name, row)

    redraw()
  }

  usePageKeys((key) => {
    if (key === 'Escape' && chosen !== '') location.hash = selectionHref(kind.page)
  })

  return (
    <div class="page fixed">
      <header class="title">
        <h1>{kind.title}</h1>
        <span class="sub" aria-live="polite">
          {total !== undefined &&
            filter.problem === undefined &&
            (isAll || all === undefined ? count(total) : `${count(total)} of ${count(all)}`)}
        </span>
        <span class="acts">
          {kind.create && (
            <ActionButtons actions={[kind.create]} rows={[NEW_RESOURCE]} noun={noun} />
          )}
          <CopyCommand
            command={
              chosen === ''
                ? filterToCliCommand(command, filter, query.get('order') ?? '')
                : cli(`${command} show`, [chosen])
            }
          />
        </span>
      </header>
      <FilterBar of={kind} scope={scope} text={text} />
      <div class={`split ${chosen === '' ? '' : 'open'}`}>
        <div class="room">
          {filter.problem !== undefined ? (
            <Empty words={filter.problem} />
          ) : (
            <QueryView of={answer}>
              {() =>
                total === 0 && isAll ? (
                  <NoResources of={kind} />
                ) : total === 0 ? (
                  <Empty words={`No ${noun} matches the filter.`} />
                ) : (
                  <List
                    label={kind.title}
                    source={source}
                    question={question}
                    total={total ?? 0}
                    columns={shown}
                    useNotes={kind.useNotes}
                    chosen={chosen}
                    isPicked={(row) => picked.has(row.meta.name)}
                    hrefOf={(row) => selectionHref(kind.page, row.meta.name)}
                    onPick={pick}
                    onOrder={(by) => setQuery({ order: by })}
                  />
                )
              }
            </QueryView>
          )}
        </div>
        {chosen !== '' && DetailOf && <DetailOf key={chosen} name={chosen} />}
      </div>
      {picked.size > 0 && <Tray of={kind} question={question} total={total ?? 0} redraw={redraw} />}
    </div>
  )
}

function NoResources<Row extends Managed, Listed extends PagedListResponse, Notes>({
  of: kind,
}: Of<Row, Listed, Notes>) {
  if (kind.empty) return <kind.empty />
  return (
    <div class="empty">
      <p class="strong">There are no {pluralOf(kind.noun)} yet.</p>
      {kind.about && <p>{kind.about}</p>}
    </div>
  )
}

function Empty({ words }: { readonly words: string }) {
  return (
    <div class="empty">
      <p>{words}</p>
      <button type="button" class="button" onClick={() => setQuery({ q: '' })}>
        Show all
      </button>
    </div>
  )
}

function FilterBar<Row extends Managed, Listed extends PagedListResponse, Notes>({
  of: { beside: Beside, grammar, hasInternal, placeholder, source, title },
  scope,
  text,
}: Of<Row, Listed, Notes> & { readonly scope: PagedListRequest; readonly text: string }) {
  return (
    <div class="filter">
      <label class="search">
        <input
          type="search"
          value={text}
          placeholder={placeholder}
          aria-label={`Filter ${title.toLowerCase()}`}
          spellcheck={false}
          autocomplete="off"
          onInput={(event) => setQuery({ q: event.currentTarget.value })}
        />
        <kbd>/</kbd>
      </label>
      {Object.entries(grammar.is).map(([word, trait]) => (
        <Chip
          key={word}
          trait={trait}
          scope={scope}
          source={source}
          isOn={hasFilterTerm(text, `is:${word}`)}
          onToggle={() => setQuery({ q: toggleFilterTerm(text, `is:${word}`) })}
        />
      ))}
      {hasInternal && <InternalToggle />}
      {Beside && <Beside />}
    </div>
  )
}

/** Those that have something in common, with how many they are. */
function Chip<Row, Listed extends PagedListResponse>({
  isOn,
  onToggle,
  scope,
  source,
  trait: { title, where },
}: {
  readonly trait: StateFilter
  readonly source: RowSource<Row, Listed>
  readonly scope: PagedListRequest
  readonly isOn: boolean
  readonly onToggle: () => void
}) {
  const total = useTotal(source, { ...scope, where: [where] }) ?? 0
  if (total === 0 && !isOn) return null
  return (
    <button type="button" class="chip" aria-pressed={isOn} onClick={onToggle}>
      {title} <b>{count(total)}</b>
    </button>
  )
}

/** More are not picked at once. */
const MOST_PICKED = 1000

/** What can be done with all that are picked. */
function Tray<Row extends Managed, Listed extends PagedListResponse, Notes>({
  of: { actions, noun, picked, source, sumOf },
  question,
  redraw,
  total,
}: Of<Row, Listed, Notes> & {
  readonly question: PagedListRequest
  readonly total: number
  readonly redraw: () => void
}) {
  const rows = [...picked.values()]

  const pickAll = async () => {
    const answer = await callApi(source.method, { ...question, pageSize: MOST_PICKED })
    for (const row of source.rowsOf(answer)) picked.set(row.meta.name, row)
    redraw()
  }

  const clear = () => {
    picked.clear()
    redraw()
  }

  return (
    <section class="tray" aria-label="Selected">
      <b aria-live="polite">{countWithNoun(rows.length, noun)}</b>
      <span class="dim">{sumOf(rows)}</span>
      <button
        type="button"
        class="button small"
        aria-disabled={total > MOST_PICKED}
        title={
          total > MOST_PICKED ? `At most ${count(MOST_PICKED)} at once: filter first` : undefined
        }
        onClick={() => total <= MOST_PICKED && pickAll()}
      >
        Select all {count(total)}
      </button>
      <button type="button" class="button small" onClick={clear}>
        None
      </button>
      <ActionButtons actions={actions} rows={rows} noun={noun} onDone={clear} />
    </section>
  )
}
