/** The Grafana dashboard for volumes. */

import type { Dashboard } from './dashboard.ts'
import { EXPECT_YES, EXPECT_ZERO, FEW, lines, orZero, stat, table } from './panels.ts'
import { FULL, NODE_LINK, poolsUsed, withRack } from './queries.ts'

const LEFT = 'max(keelson_resync_remaining_bytes)'
/** Bytes a second by which that becomes less. */
const PACE = 'max(-deriv(keelson_resync_remaining_bytes[5m]))'

/** Copies of data, and the pools they are in. */
export const volumes: Dashboard = {
  uid: 'keelson-volumes',
  title: 'volumes',
  description: 'Volume health, resync progress and pool usage.',
  rows: [
    [
      4,
      stat('Failed', orZero('sum(keelson_volumes{phase="Failed"})'), { colours: EXPECT_ZERO }),
      stat('Degraded', orZero('sum(keelson_volumes{phase="Degraded"})'), { colours: FEW }),
      stat('Ready', orZero('sum(keelson_volumes{phase="Ready"})')),
      stat('Replicas not ready', orZero('sum(keelson_replicas{phase!="Ready"})'), { colours: FEW }),
      stat('Left to resync', LEFT, { unit: 'bytes' }),
      stat('Resync time left', `(${LEFT} > 0) / (${PACE} > 0)`, {
        unit: 's',
        decimals: 0,
        nothing: '–',
      }),
      stat('Pools not ready', 'sum(keelson_pool_ready == bool 0)', { colours: EXPECT_ZERO }),
      stat('Fullest pool', `max(${poolsUsed('node, pool')})`, FULL),
    ],
    [
      8,
      lines('Volumes', { '{{phase}}': 'sum by (phase) (keelson_volumes)' }, { isStacked: true }),
      lines('Left to resync', { left: LEFT }, { unit: 'bytes' }),
      lines('Copies', {
        'under way': orZero('sum(keelson_resyncs{state="Running"})'),
        'wait for their turn': orZero('sum(keelson_resyncs{state="Waiting"})'),
        held: orZero('sum(keelson_resyncs{state="Paused"})'),
      }),
    ],
    [
      12,
      table('Pools', {
        labels: { node: 'Node', rack: 'Rack', pool: 'Pool' },
        query: withRack('max by (node, pool) (keelson_pool_ready)'),
        link: NODE_LINK,
        order: ['Ready', 'Disks sound', '-In use'],
        columns: {
          Ready: { ...EXPECT_YES, query: 'max by (node, pool) (keelson_pool_ready)' },
          'Disks sound': {
            ...EXPECT_YES,
            query:
              '1 - max by (node, pool) (keelson_pool_condition{condition="Sound",status="False"}) or max by (node, pool) (keelson_pool_ready >= bool 0)',
          },
          'In use': { ...FULL, query: poolsUsed('node, pool'), isBar: true },
          Free: { query: 'max by (node, pool) (keelson_pool_free_bytes)', unit: 'bytes' },
          Size: { query: 'max by (node, pool) (keelson_pool_size_bytes)', unit: 'bytes' },
          Promised: {
            unit: 'percentunit',
            decimals: 0,
            query:
              'max by (node, pool) (keelson_pool_promised_bytes) / (max by (node, pool) (keelson_pool_size_bytes) > 0)',
          },
        },
      }),
    ],
  ],
}
