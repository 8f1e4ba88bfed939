import { describe, expect, it } from 'vitest'
import type * as pb from '../gen/keelson/v1/hardware.ts'
import {
  type HardwareInventory,
  type HardwareSection,
  SECTION_NAMES,
  type SectionName,
} from '../model/index.ts'
import {
  hardwareInventoryCodec,
  hardwareInventoryToJson,
  hardwareSectionCodec,
} from './hardware.ts'

const meta = (name: SectionName) => ({
  name,
  sha256: 'ab',
  collectMs: 12,
  status: 'PARTIAL' as const,
  gaps: [],
  collectedAt: 5,
})

const SECTIONS: readonly HardwareSection[] = [
  { name: 'numa', meta: meta('numa'), facts: { nodes: [] } },
  {
    name: 'memory',
    meta: meta('memory'),
    facts: { totalBytes: 2 ** 40, dimms: [], emptySlots: [], hugePages: [] },
  },
]

const INVENTORY: HardwareInventory = { node: 'n1', collectedAt: 5, sections: SECTIONS }
const MESSAGE = hardwareInventoryCodec.write(INVENTORY)
const [numa, memory] = MESSAGE.sections as [pb.HardwareSection, pb.HardwareSection]

describe('the hardware codec', () => {
  it.each<HardwareSection>([
    { name: 'cpu', meta: { ...meta('cpu'), status: 'UNAVAILABLE' } },
    { name: 'system', meta: meta('system'), facts: {} },
  ])('does not add keys that are absent from the section $name', (section) => {
    const read = hardwareSectionCodec.read(hardwareSectionCodec.write(section), 'section')
    expect(read).toStrictEqual(section)
  })

  it('skips an unknown inventory section from a newer release, and keeps the other sections', () => {
    const newer = { meta: { ...numa.meta!, name: 'tape-drives' }, facts: undefined }
    const sections = [newer, ...MESSAGE.sections]
    expect(hardwareInventoryCodec.read({ ...MESSAGE, sections }, 'inventory')).toEqual(INVENTORY)
  })

  it('refuses a duplicate section', () => {
    const sections = [numa, memory, numa]
    expect(() => hardwareInventoryCodec.read({ ...MESSAGE, sections }, 'inventory')).toThrow(
      'names a section twice',
    )
  })

  it('refuses an inventory section whose data belongs to a different section', () => {
    expect(() => hardwareSectionCodec.read({ ...memory, facts: numa.facts }, 's')).toThrow(
      's: section memory has the facts of numa',
    )
  })

  it('recognizes the name of every inventory section', () => {
    const named = SECTION_NAMES.map((name) => ({ meta: { ...numa.meta!, name }, facts: undefined }))
    const read = hardwareInventoryCodec.read({ ...MESSAGE, sections: named }, 'inventory')
    expect(read.sections.map(({ name }) => name)).toEqual(SECTION_NAMES)
  })

  it('writes proto3 JSON with enum names, and 64-bit numbers as strings', () => {
    expect(hardwareInventoryToJson(INVENTORY)).toMatchObject({
      sections: [
        { meta: { status: 'SECTION_STATUS_PARTIAL' } },
        { memory: { totalBytes: '1099511627776' } },
      ],
    })
  })
})
