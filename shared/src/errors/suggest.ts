/**
 * Builds "did you mean" suggestions for unknown names. Valid names are listed only if there are few
 * enough to help.
 */
const MOST_KNOWN = 16

/**
 * What to put behind "it is not known": '; did you mean "domain"?', or the words there are if none
 * is near and they are few.
 */
export function suggestion(word: string, known: readonly string[]): string {
  const maxSteps = Math.max(1, Math.floor(word.length / 3))
  const [nearest] = known
    // The comparison takes quadratic time, and a much longer word cannot be near.
    .filter((name) => word.length - name.length <= maxSteps)
    .map((name) => ({ name, steps: stepsBetween(word.toLowerCase(), name.toLowerCase()) }))
    .filter(({ steps }) => steps <= maxSteps)
    .sort((a, b) => a.steps - b.steps)
  if (nearest) return `; did you mean "${nearest.name}"?`
  return known.length > 0 && known.length <= MOST_KNOWN ? `; there are ${known.join(', ')}` : ''
}

/** Letters to add, drop or change that make one word the other. */
function stepsBetween(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index)
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1]
    for (const [j, other] of [...b].entries()) {
      next.push(Math.min(row[j]! + (letter === other ? 0 : 1), row[j + 1]! + 1, next[j]! + 1))
    }

    row = next
  }

  return row.at(-1) ?? 0
}
