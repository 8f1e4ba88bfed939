/** The Grafana dashboard for all nodes. */

import type { Dashboard } from './dashboard.ts'
import { EXPECT_YES, EXPECT_ZERO, FEW, lines, orZero, stat, table, topSeries } from './panels.ts'
import {
  DISK_TEMPERATURE,
  DISK_WEAR,
  FULL,
  memoryUsed,
  NODE_LINK,
  NODE_RACKS,
  poolsUsed,
  UNHEALTHY_PARTS,
} from './queries.ts'

const HOTTEST = 'max by (node) (keelson_node_disk_temperature_celsius)'

/** All nodes, starting with those that need attention. */
export const nodesDashboard: Dashboard = {
  uid: 'keelson-hosts',
  title: 'hosts',
  description: 'Health of all nodes.',
  rows: [
    [
      4,
      stat('Away', 'sum(keelson_node_online == bool 0)', { colours: EXPECT_ZERO }),
      stat('Cordoned', 'sum(keelson_node_schedulable == bool 0)', { colours: FEW }),
      stat('Unhealthy disks', orZero(`sum(keelson_node_parts{part="disk",${UNHEALTHY_PARTS}})`), {
        colours: EXPECT_ZERO,
      }),
      stat(
        'Other unhealthy parts',
        orZero(`sum(keelson_node_parts{part!="disk",${UNHEALTHY_PARTS}})`),
        {
          colours: FEW,
        },
      ),
      stat('Most worn disk', 'max(keelson_node_disk_wear_used_ratio)', DISK_WEAR),
      stat('Hottest disk', 'max(keelson_node_disk_temperature_celsius)', DISK_TEMPERATURE),
      stat('Fullest memory', `max(${memoryUsed()})`, FULL),
      stat('Unsynchronized clocks', 'sum(keelson_node_clock_synchronized == bool 0)', {
        colours: FEW,
      }),
    ],
    [
      13,
      table('All nodes', {
        labels: { node: 'Node', rack: 'Rack' },
        query: NODE_RACKS,
        link: NODE_LINK,
        order: ['Online', '-Unhealthy parts', 'Node'],
        columns: {
          Online: { ...EXPECT_YES, query: 'max by (node) (keelson_node_online)' },
          'Takes work': { ...EXPECT_YES, query: 'max by (node) (keelson_node_schedulable)' },
          'Unhealthy parts': {
            query: `sum by (node) (keelson_node_parts{${UNHEALTHY_PARTS}}) or 0 * max by (node) (keelson_node_online)`,
            colours: EXPECT_ZERO,
          },
          'Load 5m': { query: 'max by (node) (keelson_node_load_5m)', decimals: 1 },
          Memory: { ...FULL, query: memoryUsed(), isBar: true },
          Pools: { ...FULL, query: poolsUsed('node'), isBar: true },
          'Hottest disk': { ...DISK_TEMPERATURE, query: HOTTEST },
          'Most worn disk': {
            ...DISK_WEAR,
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
      lines('Highest load', { '{{node}}': topSeries(8, 'max by (node) (keelson_node_load_5m)') }),
      lines('Fullest memory', { '{{node}}': topSeries(8, memoryUsed()) }, FULL),
      lines('Hottest disks', { '{{node}}': topSeries(8, HOTTEST) }, { unit: 'celsius' }),
    ],
  ],
}
