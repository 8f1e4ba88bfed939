/**
 * Deduplicates inventory in memory. Nodes of one model report the same CPUs, NUMA cells and buses,
 * which are parsed and kept once.
 */
import { type HardwareSection, type SectionName, sameData } from '@keelson/shared/model'

/** The others have serial numbers or addresses in them. */
const ALIKE: ReadonlySet<SectionName> = new Set(['cpu', 'numa', 'pci'])

/** The section to keep in place of `before`: an equal one, with facts that others may have. */
export type DeduplicateFacts = (
  section: HardwareSection | undefined,
  before: HardwareSection | undefined,
) => HardwareSection | undefined

/** For the sections of one state. */
export function createFactDeduplicator(): DeduplicateFacts {
  const known = new Map<string, { readonly facts: HardwareSection['facts']; users: number }>()

  function release({ facts, meta }: HardwareSection): void {
    const shared = known.get(meta.sha256)
    if (shared && shared.facts === facts && --shared.users === 0) known.delete(meta.sha256)
  }

  return (section, before) => {
    if (before) release(before)
    if (!section || !ALIKE.has(section.name)) return section

    const shared = known.get(section.meta.sha256) ?? { facts: section.facts, users: 0 }
    // The hash comes from a node, and one node's report must not affect another's facts.
    if (!sameData(shared.facts, section.facts)) return section

    shared.users++
    known.set(section.meta.sha256, shared)
    return { ...section, facts: shared.facts } as HardwareSection
  }
}

/** What comes before the facts, which are the last thing in the text of a section. */
const FACTS = ',"facts":'
/** Texts of facts that are remembered: some for each model of a large fleet. */
const MOST_TEXTS = 256

/**
 * Makes a `JSON.parse` for the stored texts of sections, by their ids. Facts that nodes have in
 * common are a fifth of a store, and are read once.
 */
export function createSectionParser(): (id: string, text: string) => unknown {
  const known = new Map<string, unknown>()

  function factsOf(text: string): unknown {
    if (known.has(text)) return known.get(text)
    if (known.size === MOST_TEXTS) known.clear()
    return known.set(text, JSON.parse(text)).get(text)
  }

  return (id, text) => {
    const at = ALIKE.has(id.slice(id.indexOf('/') + 1) as SectionName) ? text.indexOf(FACTS) : -1
    if (at < 0 || !text.endsWith('}}')) return JSON.parse(text)

    try {
      const stored = JSON.parse(`${text.slice(0, at)}}}`)
      stored.r.facts = factsOf(text.slice(at + FACTS.length, -2))
      return stored
    } catch {
      // The parts are no JSON, so the text is laid out otherwise.
      return JSON.parse(text)
    }
  }
}
