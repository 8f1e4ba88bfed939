/**
 * Parses the SMART attributes of ATA disks. Vendors reuse IDs: 199 is CRC errors or gigabytes
 * written, 231 a temperature or remaining life. Attributes are therefore matched by smartctl's
 * name, and by ID only if unnamed.
 */
import type { Json } from './tool-json.ts'

/** One value derived from attributes, with their names in smartctl's database. */
interface Meaning {
  readonly names: RegExp
  /** What has it without a name, and comes first if several have it. */
  readonly ids: readonly number[]
}

const MEANINGS = {
  reallocatedSectors: {
    names: /^(Realloc(at(ed?))?_(Sector|Block|Flash|NAND)|(Retired|Retried)_Bl(oc)?k|New_Bad_Bl)/i,
    ids: [5],
  },
  pendingSectors: { names: /Pending_Sector/i, ids: [197] },
  mediaErrors: { names: /^(Reported_U(nc|E)|Uncorrectable_(Err|ECC))/i, ids: [187] },
  crcErrors: { names: /CRC/i, ids: [199] },
  unsafeShutdowns: {
    names: /^(Un(safe|clean)_Shutdown|Unexpect.*_P|Pwr_Cycle_Ct_Unplanned|Power-Off_Retract)/i,
    ids: [174, 192],
  },
} as const satisfies Readonly<Record<string, Meaning>>

/** A thing that attributes count. */
type AtaCounter = keyof typeof MEANINGS

/**
 * Attributes whose value falls from 100 to 0 as the rated endurance is used, the best first, and
 * the id for which that holds. Others with such names rise, or stay where they are.
 */
const LIFE_LEFT: readonly Percentage[] = [
  { names: /Life(time)?_?(Left|Remain)|Remaining_Life/i },
  { names: /^Perc(ent)?_(Rated_)?Life(time)?_Used$/i, id: 202 },
  { names: /^Media_Wearout_Indicator$/i, id: 233 },
  { names: /^Wear_Leveling/i },
]

/** The same for spare blocks. */
const SPARE_LEFT: readonly Percentage[] = [
  { names: /^(Available|Perc_Avail)_Res(er)?vd_Space|Spares_Remain(ing)?_Perc/i },
]

interface Percentage {
  readonly names: RegExp
  readonly id?: number
}

/** Values derived from a disk's ATA attributes. */
export interface AtaAttributes {
  count(what: AtaCounter): number | undefined
  /** Used part of the rated endurance, in percent. */
  readonly wearUsedPercent: number | undefined
  readonly sparePercent: number | undefined
  /** Below it the disk calls itself failing; 0 if it never does. */
  readonly spareLimitPercent: number | undefined
}

interface Attribute {
  readonly id: number | undefined
  readonly name: string | undefined
  /** Normalised by the disk; 0 stands for one that it does not keep. */
  readonly value: number | undefined
  readonly limit: number | undefined
  readonly raw: number | undefined
}

/** Reads the attributes of `smartctl -j`; of other disks than ATA's nothing is known. */
export function parseAtaAttributes(json: Json): AtaAttributes {
  const rows = json
    .at('ata_smart_attributes', 'table')
    .list()
    .map(
      (row): Attribute => ({
        id: row.at('id').count(),
        name: row.at('name').text(),
        value: row.at('value').count(),
        limit: row.at('thresh').count(),
        raw: row.at('raw', 'value').count(),
      }),
    )

  const life = percentage(rows, LIFE_LEFT)
  const spare = percentage(rows, SPARE_LEFT)
  return {
    count(what) {
      const { ids, names }: Meaning = MEANINGS[what]
      const found = rows
        .filter(({ id = 0, name }) => (name === undefined ? ids.includes(id) : names.test(name)))
        .sort((a, b) => rankOf(ids, a) - rankOf(ids, b))

      const raw = found[0]?.raw

      // Makers pack further numbers into the upper bytes.
      return raw === undefined ? undefined : raw % 2 ** 32
    },
    wearUsedPercent: life && 100 - life.percent,
    sparePercent: spare?.percent,
    spareLimitPercent: spare && (spare.limit ?? 0),
  }
}

function rankOf(ids: readonly number[], { id = 0 }: Attribute): number {
  const rank = ids.indexOf(id)
  return rank < 0 ? ids.length : rank
}

function percentage(rows: readonly Attribute[], wanted: readonly Percentage[]) {
  const found = wanted.flatMap(({ id, names }) =>
    rows.flatMap(({ id: own, limit, name, value }) =>
      name !== undefined && names.test(name) && value && (id === undefined || id === own)
        ? [{ percent: Math.min(100, value), limit }]
        : [],
    ),
  )

  return found[0]
}
