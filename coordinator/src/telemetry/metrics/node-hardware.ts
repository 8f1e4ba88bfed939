/**
 * Exports the metrics that nodes report to Prometheus. Names derive from field paths, so new ones
 * need no code here: `links[eth0].carrierChanges` is
 * `keelson_node_link_carrier_changes{link="eth0"}`.
 */
import { type FlatMetric, flattenMetrics, type HardwareReadings } from '@keelson/shared/model'
import type { Metric, Sample } from './exposition.ts'

/** Ends of field names with the base unit that Prometheus has for them. */
const UNITS: readonly (readonly [end: RegExp, unit: string, factor: number])[] = [
  [/Hours$/, 'Seconds', 3_600],
  [/Ms$/, 'Seconds', 1e-3],
  [/Us$/, 'Seconds', 1e-6],
  [/At$/, 'TimestampSeconds', 1e-3],
  [/Percent$/, 'Ratio', 1e-2],
  // Averages over minutes are not minutes.
  [/^oneMinute$/, '1m', 1],
  [/^fiveMinutes$/, '5m', 1],
  [/^fifteenMinutes$/, '15m', 1],
]

/** One metric per field, with a sample for each node and component. */
export function nodeHardwareMetrics(nodes: Iterable<HardwareReadings>): readonly Metric[] {
  const samples = new Map<string, Sample[]>()
  // VMs and ports are exported with their names, which nodes do not know.
  for (const { machines: _vms, ports: _ports, ...metrics } of nodes) {
    for (const reading of flattenMetrics(metrics)) {
      const { name, sample } = metricOf(metrics.node, reading)
      const known = samples.get(name)
      if (known) known.push(sample)
      else samples.set(name, [sample])
    }
  }

  return [...samples]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, all]) => ({
      name,
      help: "A metric reported by the node's agent.",
      type: 'gauge',
      samples: all,
    }))
}

function metricOf(node: string, { path, value }: FlatMetric) {
  const fields = path.map(({ field, key }) => (key === undefined ? field : singular(field)))
  const last = fields.pop()!
  const [end, unit, factor] = UNITS.find(([pattern]) => pattern.test(last)) ?? [/$/, '', 1]
  const name = ['keelson', 'node', ...fields, last.replace(end, unit)].map(snakeCase).join('_')
  const things = path.flatMap(({ field, key }) =>
    key === undefined ? [] : [[snakeCase(singular(field)), key] as const],
  )

  const sample = { labels: { node, ...Object.fromEntries(things) }, value: value * factor }
  return { name, sample }
}

function singular(field: string): string {
  return field.replace(/s$/, '')
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}
