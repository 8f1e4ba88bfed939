/** A titled page section, and a list of labelled values. */
import type { ComponentChildren } from 'preact'

export function Section({
  aside,
  children,
  kind,
  note,
  title,
}: {
  readonly title: string
  readonly note?: ComponentChildren
  readonly aside?: ComponentChildren
  readonly kind?: string
  readonly children?: ComponentChildren
}) {
  return (
    <section class={kind}>
      <header class="head">
        <h2>{title}</h2>
        {note !== undefined && <span class="dim">{note}</span>}
        {aside !== undefined && <span class="aside">{aside}</span>}
      </header>
      {children}
    </section>
  )
}

/** Terms with what they are. */
export function Facts({ of }: { readonly of: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {of.map(([term, text]) => [<dt key={term}>{term}</dt>, <dd key={`${term}:`}>{text}</dd>])}
    </dl>
  )
}
