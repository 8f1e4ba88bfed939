/** Links to resources. If the user lacks access, they are plain text with the reason. */
import type { ComponentChildren } from 'preact'
import { type Named, useIdentity, whyForbidden } from '../../data/index.ts'
import { routeHref } from '../../route.ts'

function LinkFor({
  children,
  href,
  needs,
}: {
  readonly href: string
  /** Method without which there is nothing to see. */
  readonly needs: string
  readonly children: ComponentChildren
}) {
  const why = whyForbidden(useIdentity().value, needs)
  if (why === undefined) return <a href={href}>{children}</a>
  return <span title={why}>{children}</span>
}

/** A link to a node, or a dash for none. */
export function NodeLink({ name }: { readonly name: string }) {
  if (name === '') return <>–</>
  return (
    <LinkFor href={routeHref('hosts', name)} needs="GetNode">
      {name}
    </LinkFor>
  )
}

/** A link to a resource's placement explanation. */
export function PlacementLink({
  kind,
  name,
}: {
  readonly kind: 'volume' | 'vm'
  readonly name: string
}) {
  const needs = kind === 'volume' ? 'ExplainVolume' : 'ExplainVirtualMachine'
  return (
    <LinkFor href={routeHref('placement', kind, name)} needs={needs}>
      Explain placement
    </LinkFor>
  )
}

/** Links to resources, or the text `empty`. */
export function Links({
  empty,
  of,
  page,
}: {
  readonly page: string
  readonly of: readonly Named[]
  readonly empty: string
}) {
  if (of.length === 0) return <p class="dim">{empty}</p>
  return (
    <p class="actions">
      {of.map(({ meta: { name } }) => (
        <a key={name} href={routeHref(page, name)}>
          {name}
        </a>
      ))}
    </p>
  )
}
