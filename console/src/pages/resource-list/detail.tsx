/** The detail panel beside a resource list. */
import type { ComponentChildren } from 'preact'
import { State } from '../../components/index.ts'
import { currentRoute, routeHref } from '../../route.ts'
import type { StatusLabel } from '../../status-labels.ts'

/** A link to a list page that keeps its filter and order, with a selected resource. */
export function selectionHref(page: string, name?: string): string {
  const { query } = currentRoute()
  const path = name === undefined ? routeHref(page) : routeHref(page, name)
  return query.size > 0 ? `${path}?${query}` : path
}

/** What is chosen, beside the list. */
export function Detail({
  children,
  name,
  page,
  said: [tone, word] = ['ok', ''],
}: {
  readonly name: string
  readonly page: string
  readonly said?: StatusLabel | undefined
  readonly children: ComponentChildren
}) {
  return (
    <aside class="detail" aria-label={name}>
      <header>
        <h2>{name}</h2>
        {word !== '' && <State tone={tone}>{word}</State>}
        <a class="close" href={selectionHref(page)} aria-label="Close">
          ×
        </a>
      </header>
      {children}
    </aside>
  )
}
