/** Flattens a node's metrics to named numbers, for generic storage and charting. */
import type { HardwareReadings } from '../../gen/model/index.ts'

/** One value of a node's metrics. */
export interface FlatMetric {
  /** Fields from the top; the last one ends with the unit. */
  readonly path: readonly MetricPathStep[]
  readonly value: number
}

/** One field on the way to a number. */
export interface MetricPathStep {
  readonly field: string
  /** Of a list: which entry, by the value of its first field. */
  readonly key?: string
}

/** Maximum list entries used; on a node with more links, most belong to its VMs. */
const MOST_ENTRIES = 64

/** Every value of the metrics; booleans are 1 and 0. */
export function flattenMetrics(metrics: HardwareReadings): readonly FlatMetric[] {
  const values: FlatMetric[] = []
  walk<readonly MetricPathStep[]>(metrics, [], {
    step: (above, field, key) => [...above, key === undefined ? { field } : { field, key }],
    visit: (path, value) => values.push({ path, value }),
  })

  return values
}

/** The same numbers by names such as "links[eth0].carrierChanges". */
export function eachMetric(metrics: HardwareReadings, visit: Walk<string>['visit']): void {
  walk(metrics, '', { step: nameBelow, visit })
}

function nameBelow(above: string, field: string, key?: string): string {
  const name = above === '' ? field : `${above}.${field}`
  return key === undefined ? name : `${name}[${key}]`
}

/** Builds the path to each value, and visits the value. */
interface Walk<Path> {
  readonly step: (above: Path, field: string, key?: string) => Path
  readonly visit: (path: Path, value: number) => void
}

function walk<Path>(metrics: HardwareReadings, top: Path, { step, visit }: Walk<Path>): void {
  function enter(fields: Readonly<Record<string, unknown>>, above: Path, skipped: string): void {
    for (const field in fields) {
      // When something was read is no reading.
      if (field !== skipped && field !== 'collectedAt') take(fields[field], above, field)
    }
  }

  function take(value: unknown, above: Path, field: string): void {
    if (typeof value === 'number' || typeof value === 'boolean') {
      visit(step(above, field), +value)
    } else if (Array.isArray(value)) {
      for (const entry of value.slice(0, MOST_ENTRIES)) {
        const [first] = Object.keys(entry)
        if (first !== undefined) enter(entry, step(above, field, String(entry[first])), first)
      }
    } else if (typeof value === 'object' && value !== null) {
      enter(value as never, step(above, field), '')
    }
  }

  enter(metrics as never, top, 'gaps')
}
