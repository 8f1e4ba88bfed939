/** The detail panel beside a resource list. */
import type { ComponentChildren } from 'preact'
import { currentAddress, to } from '../../address.ts'
import { State } from '../../parts/index.ts'
import type { Said } from '../../words.ts'

/** A link to a list page that keeps its filter and order, with a selected resource. */
export function besides(page: string, name?: string): string {
  const { query } = currentAddress()
  const path = name === undefined ? to(page) : to(page, name)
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
  readonly said?: Said | undefined
  readonly children: ComponentChildren
}) {
  return (
    <aside class="detail" aria-label={name}>
      <header>
        <h2>{name}</h2>
        {word !== '' && <State tone={tone}>{word}</State>}
        <a class="close" href={besides(page)} aria-label="Close">
          ×
        </a>
      </header>
      {children}
    </aside>
  )
}
