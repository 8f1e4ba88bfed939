/** Query fragments and value formats that several dashboards share. */
import { FILL_LEVEL, type ValueFormat } from './panels.ts'

/** Matches hardware parts that need attention. */
export const UNHEALTHY_PARTS = 'verdict=~"WARN|FAILING|FAILED"'

/** Used endurance of a disk. */
export const DISK_WEAR: ValueFormat = {
  unit: 'percentunit',
  decimals: 0,
  colours: ['green', [0.8, 'orange'], [0.95, 'red']],
}
export const DISK_TEMPERATURE: ValueFormat = {
  unit: 'celsius',
  colours: ['green', [60, 'orange'], [70, 'red']],
}
/** What can be full. */
export const FULL: ValueFormat = {
  unit: 'percentunit',
  decimals: 0,
  min: 0,
  max: 1,
  colours: FILL_LEVEL,
}

/** Links a node to its dashboard. */
export const NODE_LINK = '/d/keelson-host?var-node=$' + '{__value.text}'

/** Every node with its rack, or "–". */
export const NODE_RACKS =
  'max by (node, rack) (label_replace(keelson_node_info, "rack", "–", "rack", ""))'

/** A value for each node or node component, with the rack next to its name. */
export function withRack(query: string): string {
  return `${query} * on (node) group_left (rack) ${NODE_RACKS}`
}

/** The fraction of memory in use on each node. */
export function memoryUsed(filter = ''): string {
  const [left, all] = ['available', 'total'].map((one) => `keelson_node_memory_${one}_bytes`)
  return `1 - max by (node) (${left}${filter}) / max by (node) (${all}${filter})`
}

/** Part of the pools that is in use, added up by labels. */
export function poolsUsed(by: string, filter = ''): string {
  const sum = (what: string) => `sum by (${by}) (keelson_pool_${what}_bytes${filter})`
  return `1 - ${sum('free')} / (${sum('size')} > 0)`
}
