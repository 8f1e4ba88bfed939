/** Hosts of one model report the same processors, cells and buses: those are in memory once. */
import { type HardwareSection, type SectionName, sameData } from '@keelson/shared/model'

/** The others have serial numbers or addresses in them. */
const ALIKE: ReadonlySet<SectionName> = new Set(['cpu', 'numa', 'pci'])

/** The section to keep in place of `before`: an equal one, with facts that others may have. */
export type ShareFacts = (
  section: HardwareSection | undefined,
  before: HardwareSection | undefined,
) => HardwareSection | undefined

/** For the sections of one state. */
export function createFactSharing(): ShareFacts {
  const known = new Map<string, { readonly facts: HardwareSection['facts']; users: number }>()

  function release({ facts, meta }: HardwareSection): void {
    const shared = known.get(meta.sha256)
    if (shared && shared.facts === facts && --shared.users === 0) known.delete(meta.sha256)
  }

  return (section, before) => {
    if (before) release(before)
    if (!section || !ALIKE.has(section.name)) return section
    const shared = known.get(section.meta.sha256) ?? { facts: section.facts, users: 0 }
    // The hash is what a host says, and no host speaks for another.
    if (!sameData(shared.facts, section.facts)) return section
    shared.users++
    known.set(section.meta.sha256, shared)
    return { ...section, facts: shared.facts } as HardwareSection
  }
}
