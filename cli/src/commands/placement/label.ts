/** Short aliases for topology labels: rack, zone and region. */
import { RACK_LABEL } from '@keelson/shared/model'

const SHORT: Readonly<Record<string, string>> = {
  node: '',
  rack: RACK_LABEL,
  zone: 'topology.kubernetes.io/zone',
  region: 'topology.kubernetes.io/region',
}

/** The label of "rack", "zone" or "region", empty for "node"; every other label is itself. */
export function expandLabelAlias(name: string): string {
  return Object.hasOwn(SHORT, name) ? SHORT[name]! : name
}

/** The short name of a label. */
export function shortLabel(label: string): string {
  return Object.keys(SHORT).find((name) => SHORT[name] === label) ?? label
}
