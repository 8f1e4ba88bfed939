/** The Grafana dashboard for placement. */

import type { Dashboard } from './dashboard.ts'
import { barsPanel, EXPECT_NON_NEGATIVE, FEW, lines, orZero, stat, table } from './panels.ts'
import { FULL, NODE_LINK, withRack } from './queries.ts'

const free = withRack('max by (node, pool) (keelson_pool_free_bytes)')
const size = withRack('max by (node, pool) (keelson_pool_size_bytes)')

/**
 * What is free in pools of a name when the largest domain is gone and all that was there has found
 * room elsewhere: (free there and elsewhere) - (free there) - (used there).
 */
function leftWithout(by: string): string {
  return `sum by (pool) (keelson_pool_free_bytes) - max by (pool) (sum by (pool, ${by}) (${size}))`
}

const why = (query: string, reason: string) =>
  `label_replace(max by (node) (${query}), "why", "${reason}", "", "")`

/** A row for each reason. */
const TAKES_NOTHING = withRack(
  `(${[
    why('keelson_node_online == 0', 'it is offline'),
    why('keelson_node_schedulable == 0', 'it is cordoned'),
    why('keelson_node_condition{condition="Sound",status="False"}', 'its memory fails'),
  ].join(' or ')})`,
)

/** Room, and what the loss of a domain would leave of it. */
export const placement: Dashboard = {
  uid: 'keelson-placement',
  title: 'placement',
  description: 'Free capacity for growth and for the failure of a node or rack.',
  rows: [
    [
      4,
      stat('Unschedulable nodes', orZero(`count(count by (node) (${TAKES_NOTHING}))`), {
        colours: FEW,
      }),
      stat('Free in pools', 'sum(keelson_pool_free_bytes)', { unit: 'bytes', decimals: 1 }),
      stat('Free without the largest node', `min(${leftWithout('node')})`, {
        unit: 'bytes',
        decimals: 1,
        colours: EXPECT_NON_NEGATIVE,
      }),
      stat('Free without the largest rack', `min(${leftWithout('rack')})`, {
        unit: 'bytes',
        decimals: 1,
        colours: EXPECT_NON_NEGATIVE,
      }),
      stat('Free memory', 'sum(keelson_node_memory_available_bytes)', {
        unit: 'bytes',
        decimals: 1,
      }),
      stat('VMs not running', orZero('sum(keelson_virtual_machines{phase!="Running"})')),
    ],
    [
      8,
      barsPanel(
        'Pools in use, by rack',
        '{{pool}} {{rack}}',
        `1 - sum by (pool, rack) (${free}) / (sum by (pool, rack) (${size}) > 0)`,
        FULL,
      ),
      table('Unschedulable nodes', {
        labels: { node: 'Node', rack: 'Rack', why: 'Because' },
        query: TAKES_NOTHING,
        link: NODE_LINK,
      }),
    ],
    [
      8,
      lines(
        'Free in pools, by rack',
        { '{{pool}} {{rack}}': `sum by (pool, rack) (${free})` },
        {
          unit: 'bytes',
        },
      ),
      lines(
        'Free memory, by rack',
        {
          '{{rack}}': `sum by (rack) (${withRack('max by (node) (keelson_node_memory_available_bytes)')})`,
        },
        { unit: 'bytes' },
      ),
      lines(
        'VMs',
        { '{{phase}}': 'sum by (phase) (keelson_virtual_machines)' },
        {
          isStacked: true,
        },
      ),
    ],
  ],
}
