/** The Grafana dashboard for all nodes. */

import type { Dashboard } from './dashboard.ts'
import { FEW, highest, lines, NONE, orZero, stat, table, YES } from './panels.ts'
import { FULL, HEAT, memoryUsed, poolsUsed, RACKS, TO_HOST, TROUBLE, WEAR } from './queries.ts'

const HOTTEST = 'max by (node) (keelson_node_disk_temperature_celsius)'

/** All nodes, starting with those that need attention. */
export const hosts: Dashboard = {
  uid: 'keelson-hosts',
  title: 'hosts',
  description: 'Health of all nodes.',
  rows: [
    [
      4,
      stat('Away', 'sum(keelson_node_online == bool 0)', { colours: NONE }),
      stat('Cordoned', 'sum(keelson_node_schedulable == bool 0)', { colours: FEW }),
      stat('Unhealthy disks', orZero(`sum(keelson_node_parts{part="disk",${TROUBLE}})`), {
        colours: NONE,
      }),
      stat('Other unhealthy parts', orZero(`sum(keelson_node_parts{part!="disk",${TROUBLE}})`), {
        colours: FEW,
      }),
      stat('Most worn disk', 'max(keelson_node_disk_wear_used_ratio)', WEAR),
      stat('Hottest disk', 'max(keelson_node_disk_temperature_celsius)', HEAT),
      stat('Fullest memory', `max(${memoryUsed()})`, FULL),
      stat('Unsynchronized clocks', 'sum(keelson_node_clock_synchronized == bool 0)', {
        colours: FEW,
      }),
    ],
    [
      13,
      table('All nodes', {
        labels: { node: 'Host', rack: 'Rack' },
        query: RACKS,
        link: TO_HOST,
        order: ['Online', '-Parts in trouble', 'Host'],
        columns: {
          Online: { ...YES, query: 'max by (node) (keelson_node_online)' },
          'Takes work': { ...YES, query: 'max by (node) (keelson_node_schedulable)' },
          'Parts in trouble': {
            query: `sum by (node) (keelson_node_parts{${TROUBLE}}) or 0 * max by (node) (keelson_node_online)`,
            colours: NONE,
          },
          'Load 5m': { query: 'max by (node) (keelson_node_load_5m)', decimals: 1 },
          Memory: { ...FULL, query: memoryUsed(), isBar: true },
          Pools: { ...FULL, query: poolsUsed('node'), isBar: true },
          'Hottest disk': { ...HEAT, query: HOTTEST },
          'Most worn disk': {
            ...WEAR,
            query: 'max by (node) (keelson_node_disk_wear_used_ratio)',
          },
          'Link changes, 1d': {
            decimals: 0,
            colours: ['text', [1, 'orange']],
            query: 'sum by (node) (increase(keelson_node_link_carrier_changes[1d]))',
          },
          'Up for': { query: 'max by (node) (keelson_node_uptime_seconds)', unit: 's' },
        },
      }),
    ],
    [
      8,
      lines('Highest load', { '{{node}}': highest(8, 'max by (node) (keelson_node_load_5m)') }),
      lines('Fullest memory', { '{{node}}': highest(8, memoryUsed()) }, FULL),
      lines('Hottest disks', { '{{node}}': highest(8, HOTTEST) }, { unit: 'celsius' }),
    ],
  ],
}
