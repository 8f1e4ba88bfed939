/** A stacked bar of coloured fractions, with a text label. */

/** A bar of parts, each a share of 1 with its colour; the label says in words what it shows. */
export function Bar({
  label,
  parts,
  size = '',
}: {
  readonly label: string
  readonly parts: readonly (readonly [share: number, colour: string])[]
  readonly size?: '' | 'short' | 'tall'
}) {
  return (
    <span class={`bar ${size}`} role="img" aria-label={label}>
      {parts.map(([share, colour], index) => (
        <i
          key={index}
          class={colour}
          style={{ '--w': `${Math.max(0, Math.min(1, share)) * 100}%` }}
        />
      ))}
    </span>
  )
}
