/** Status indicators. Each has a shape, a colour and a label, never colour alone. */
import type { ComponentChildren, JSX } from 'preact'
import type { Tone } from '../status-labels.ts'

const SHAPES: Readonly<Record<Tone, JSX.Element>> = {
  ok: <circle cx="6" cy="6" r="2.4" class="solid" />,
  work: (
    <>
      <circle cx="6" cy="6" r="4.3" class="ring" />
      <path d="M6 1.7a4.3 4.3 0 0 1 0 8.6z" class="solid" />
    </>
  ),
  warn: <path d="M6 1.2 11.2 10.6H.8z" class="solid" />,
  bad: <path d="M6 .6 11.4 6 6 11.4.6 6z" class="solid" />,
  off: (
    <>
      <circle cx="6" cy="6" r="4.3" class="ring" />
      <path d="M3 9 9 3" class="ring" />
    </>
  ),
  hold: <path d="M3 2h2v8H3zM7 2h2v8H7z" class="solid" />,
}

/** The shape alone; with a label it says what it means, without one the text beside it does. */
export function Glyph({ label, tone }: { readonly tone: Tone; readonly label?: string }) {
  const kind = `glyph ${tone}`
  if (label === undefined) {
    return (
      <svg class={kind} viewBox="0 0 12 12" aria-hidden="true">
        {SHAPES[tone]}
      </svg>
    )
  }

  return (
    <svg class={kind} viewBox="0 0 12 12" role="img" aria-label={label}>
      {SHAPES[tone]}
    </svg>
  )
}

/** A state with its word. */
export function State({
  children,
  tone,
}: {
  readonly tone: Tone
  readonly children: ComponentChildren
}) {
  return (
    <span class={`state ${tone}`}>
      <Glyph tone={tone} />
      <span>{children}</span>
    </span>
  )
}
