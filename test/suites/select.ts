/** Selects the parts of `make ci`, and of `make test ONLY=word`: a topic, or a piece of a path. */
import type { Part } from './parts.ts'

/** What CI runs. A part cut to its core is renamed, so that it cannot pass for the whole. */
export function shortParts(parts: readonly Part[]): Part[] {
  const short = parts.filter(({ isLong }) => !isLong)
  const names = new Set(short.map(({ name }) => name))

  return short.map((part) => {
    const { after = [], coreTests, name } = part
    if (!coreTests) return part

    return {
      ...part,
      name: `${name} (core)`,
      tests: coreTests,
      after: after.filter((needed) => names.has(needed)),
    }
  })
}

/** The parts that belong to `word`, as far as they do, and those that they need. */
export function selectParts(parts: readonly Part[], word: string | undefined): readonly Part[] {
  if (word === undefined) return parts

  const chosen = new Map<string, Part>()

  const choose = (part: Part) => {
    chosen.set(part.name, part)

    for (const other of parts) {
      if (part.after?.includes(other.name) && !chosen.has(other.name)) choose(other)
    }
  }

  for (const part of parts) {
    const tests = part.tests?.filter((path) => path.includes(word)) ?? []
    if (part.topics.includes(word)) choose(part)
    else if (tests.length > 0) choose({ ...part, tests })
  }

  if (chosen.size > 0) return parts.flatMap(({ name }) => chosen.get(name) ?? [])

  const topics = [...new Set(parts.flatMap((part) => part.topics))].sort().join(', ')
  throw new Error(`no path of a test has "${word}" in it, nor is it one of: ${topics}`)
}
