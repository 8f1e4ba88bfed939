/** A link to the resource that an event, finding or task is about. */
import type { ComponentChildren } from 'preact'
import { subjectHref } from '../status-labels.ts'

export function Subject({
  children,
  kind = '',
  of,
}: {
  /** Such as "volume/data". */
  readonly of: string
  readonly kind?: string
  readonly children?: ComponentChildren
}) {
  const href = subjectHref(of)
  const content = children ?? of
  if (href === undefined) return <span class={kind}>{content}</span>
  return (
    <a class={kind} href={href}>
      {content}
    </a>
  )
}
