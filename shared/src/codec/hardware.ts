/** Converts hardware reports between protobuf and domain types. */
import {
  bmcFactsCodec,
  cpuFactsCodec,
  diskFactsCodec,
  healthFactsCodec,
  memoryFactsCodec,
  nicFactsCodec,
  numaFactsCodec,
  osFactsCodec,
  pciFactsCodec,
  sectionMetaCodec,
  systemFactsCodec,
} from '../gen/codec/hardware.ts'
import * as pb from '../gen/keelson/v1/hardware.ts'
import {
  type HardwareInventory,
  type HardwareSection,
  SECTION_NAMES,
  type SectionName,
} from '../model/index.ts'
import { type Codec, invalid, list, record, required, text, time } from './record.ts'

/** One row per section: what its facts are on either side. */
const FACTS = {
  system: systemFactsCodec,
  cpu: cpuFactsCodec,
  numa: numaFactsCodec,
  memory: memoryFactsCodec,
  disks: diskFactsCodec,
  nics: nicFactsCodec,
  pci: pciFactsCodec,
  os: osFactsCodec,
  bmc: bmcFactsCodec,
  health: healthFactsCodec,
} as const satisfies Record<SectionName, unknown>

type AnyCodec = Codec<unknown, unknown>

/** HardwareSection; facts of another section than the named one are INVALID_ARGUMENT. */
export const hardwareSectionCodec: Codec<pb.HardwareSection, HardwareSection> = {
  read({ meta: message, facts }, path) {
    const meta = required(sectionMetaCodec).read(message, `${path}.meta`)
    const { name } = meta
    if (facts === undefined) return { name, meta }
    if (facts.$case !== name) invalid(path, `section ${name} has the facts of ${facts.$case}`)

    const codec = FACTS[name] as AnyCodec
    const value = codec.read(facts.value, `${path}.${name}`)
    return { name, meta, facts: value } as HardwareSection
  },
  write({ name, meta, facts }) {
    const value = facts && (FACTS[name] as AnyCodec).write(facts)
    const message = value === undefined ? undefined : { $case: name, value }
    return { meta: sectionMetaCodec.write(meta), facts: message as pb.HardwareSection['facts'] }
  },
}

/**
 * A list of sections. One that this side has no word for comes from a newer version and is left
 * out, so that an older coordinator keeps the rest of a newer agent's report.
 */
export const hardwareSectionsCodec: Codec<pb.HardwareSection[], readonly HardwareSection[]> = {
  read(messages, path) {
    const known = messages.filter(({ meta }) => SECTION_NAMES.some((name) => name === meta?.name))
    const names = new Set(known.map(({ meta }) => meta?.name))
    if (names.size < known.length) invalid(path, 'names a section twice')
    return list(hardwareSectionCodec).read(known, path)
  },
  write: (sections) => list(hardwareSectionCodec).write(sections),
}

export const hardwareInventoryCodec = record<pb.HardwareInventory, HardwareInventory>({
  node: text,
  collectedAt: time,
  sections: hardwareSectionsCodec,
})

/** The report as proto3 JSON, for output. */
export function hardwareInventoryToJson(inventory: HardwareInventory): unknown {
  return pb.HardwareInventory.toJSON(hardwareInventoryCodec.write(inventory))
}
