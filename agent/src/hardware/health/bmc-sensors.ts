/**
 * Parses BMC sensors. Names such as "Temp" and "Status" repeat for each CPU or power supply, so the
 * IPMI entity (type and instance) identifies a sensor's component.
 */
import type { BmcSensor } from '@keelson/shared/model'
import { byName, compact } from '../sysfs/index.ts'

/** Data from the BMC's sensors. */
export interface BmcSensors {
  readonly sensors: readonly BmcSensor[]
  /** Sensors beyond their critical limits, and parts that report a fault, with the fault. */
  readonly critical: readonly string[]
}

/** Kinds of entities (IPMI 2.0, table 43-13). */
const ENTITIES: Readonly<Record<number, string>> = {
  3: 'processor',
  4: 'disk',
  7: 'system board',
  8: 'memory module',
  9: 'processor module',
  10: 'power supply',
  11: 'add-in card',
  12: 'front panel',
  13: 'back panel',
  15: 'drive backplane',
  19: 'power unit',
  20: 'power module',
  23: 'chassis',
  26: 'disk bay',
  29: 'fan',
  30: 'cooling unit',
  32: 'memory device',
  40: 'battery',
  55: 'air inlet',
  64: 'air inlet',
  65: 'processor',
  66: 'system board',
}

/** Sensors of the whole server need no location. */
const WHOLE_MACHINE = /^(system board|chassis) /

/** States that speak against a part, in ipmitool's words. */
const FAULTS: readonly RegExp[] = [
  /^(predictive )?failure( detected)?$/i,
  /^predictive failure asserted$/i,
  /^(failed|soft-power control failure)$/i,
  /\bac lost\b|out-of-range/i,
  /^config(uration)? error/i,
  /^(drive fault|in (critical|failed) array|rebuild aborted)$/i,
  /^(ierr|thermal trip|critical overtemperature|memory scrub failed)$/i,
  /\buncorrectable\b|ecc logging limit reached|\/(bist|hang in post|.*init) failure/i,
  /^redundancy (lost|degraded)|insufficient resources/i,
  /^transition to (non-recoverable|critical from less severe)/i,
]

interface Row {
  readonly name: string
  readonly number: string
  readonly status: string
  readonly part: string | undefined
  readonly reading: string
}

/** Reads `ipmitool sdr elist`: "Inlet Temp | 05h | ok | 7.1 | 21 degrees C". */
export function parseSensors(output: string): BmcSensors {
  const rows = output.split('\n').flatMap((line): readonly Row[] => {
    const [name, number = '', status, entity = '', reading] = line
      .split('|')
      .map((one) => one.trim())

    return name && status && reading !== undefined
      ? [{ name, number, status, part: partOf(entity), reading }]
      : []
  })

  const sensors = rows.flatMap((row) => {
    const match = /^(-?\d+(?:\.\d+)?) ([^\d,][^,]*)/.exec(row.reading)
    if (match === null) return []

    const name = uniqueName(row, rows)
    return [compact({ name, value: Number(match[1]), unit: match[2]!, part: row.part })]
  })

  const critical = rows.flatMap((row) => {
    const faults = faultsOf(row.reading)
    const isBeyond = /cr|nr/.test(row.status)
    if (!isBeyond && faults.length === 0) return []

    const what = faults.length === 0 ? '' : `: ${faults.join(', ')}`
    return [`${fullName(row)}${what}`]
  })

  return { sensors, critical: [...new Set(critical)].sort(byName) }
}

/** "10.2" is the second power supply. */
function partOf(entity: string): string | undefined {
  const [kind, instance] = entity.split('.')
  const word = ENTITIES[Number(kind)]
  return word === undefined || !instance ? undefined : `${word} ${instance}`
}

function fullName({ name, part }: Row): string {
  const isSaid = part === undefined || WHOLE_MACHINE.test(part) || part === name.toLowerCase()
  return isSaid ? name : `${name} of ${part}`
}

/** Keeps the name unless another sensor shares it, because metrics are keyed by name. */
function uniqueName(row: Row, rows: readonly Row[]): string {
  const isAlone = (nameOf: (row: Row) => string) =>
    rows.filter((other) => nameOf(other) === nameOf(row)).length === 1
  if (isAlone(({ name }) => name)) return row.name
  return isAlone(fullName) ? fullName(row) : `${fullName(row)} (${row.number})`
}

/** A reading is a list of states, and one state has a comma in it. */
function faultsOf(reading: string): readonly string[] {
  const states = reading.replace('out-of-range, but present', 'out-of-range').split(', ')
  return states.filter((state) => FAULTS.some((fault) => fault.test(state)))
}
