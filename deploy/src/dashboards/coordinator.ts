/** The Grafana dashboard for the coordinators. */

import type { Dashboard } from './dashboard.ts'
import { EXPECT_YES, EXPECT_ZERO, FEW, lines, orZero, stat, table } from './panels.ts'

const commits = (part: string) =>
  `histogram_quantile(${part}, sum by (le) (rate(keelson_commit_duration_seconds_bucket[5m])))`

/** Every process has these metrics. */
const OURS = 'and on (job, instance) keelson_coordinator_leading'

/** Shows whether the cluster has a leader, and how the leader performs. */
export const coordinator: Dashboard = {
  uid: 'keelson-coordinator',
  title: 'coordinator',
  description: 'Leader election, commit latency and health of the coordinators.',
  rows: [
    [
      4,
      stat('Leading', 'sum(keelson_coordinator_leading)', {
        words: { 0: 'none', 1: 'yes', 2: 'changing' },
        colours: ['red', [1, 'green'], [2, 'orange']],
        nothing: 'none',
      }),
      stat('Standing by', 'sum(keelson_coordinator_leading == bool 0)'),
      stat('Nodes connected', 'max(keelson_agent_sessions)'),
      stat('Tail commit latency', commits('0.99'), {
        unit: 's',
        colours: ['green', [0.1, 'orange'], [0.5, 'red']],
        nothing: '–',
      }),
      stat('Failing controllers', 'sum(keelson_controller_failing)', { colours: FEW }),
      stat('Unhealthy etcd members', orZero('sum(keelson_store_member_healthy == bool 0)'), {
        colours: EXPECT_ZERO,
      }),
      stat('Store free space', 'min(keelson_store_free_bytes)', {
        unit: 'bytes',
        colours: ['red', [2 ** 30, 'orange'], [4 * 2 ** 30, 'green']],
      }),
      stat('CA expires in', 'min(keelson_authority_expiry_timestamp_seconds) - time()', {
        unit: 's',
        colours: ['red', [30 * 86_400, 'orange'], [90 * 86_400, 'green']],
        decimals: 0,
      }),
    ],
    [
      8,
      lines(
        'Commit latency',
        { 'half of them': commits('0.5'), '99 of 100': commits('0.99') },
        { unit: 's' },
      ),
      lines(
        'Commits',
        { commits: 'sum(rate(keelson_commit_duration_seconds_count[5m]))' },
        {
          unit: 'ops',
        },
      ),
      lines('Size of the store', { store: 'max(keelson_store_size_bytes)' }, { unit: 'bytes' }),
    ],
    [
      8,
      lines('CPU', { '{{instance}}': `rate(process_cpu_seconds_total[5m]) ${OURS}` }),
      lines(
        'Memory',
        { '{{instance}}': `process_resident_memory_bytes ${OURS}` },
        { unit: 'bytes' },
      ),
      lines(
        'Longest stall',
        { '{{instance}}': 'max by (instance) (nodejs_eventloop_longest_delay_seconds)' },
        { unit: 's' },
      ),
    ],
    [
      10,
      table('Coordinators', {
        labels: { instance: 'Coordinator', version: 'Version' },
        query: 'max by (instance, version) (keelson_build_info)',
        columns: {
          Leads: {
            query: 'max by (instance) (keelson_coordinator_leading)',
            words: { 0: 'no', 1: 'yes' },
          },
        },
      }),
      table('Controllers', {
        labels: { controller: 'Controller' },
        query: 'max by (controller) (keelson_controller_passes_total)',
        order: ['Well', 'Controller'],
        columns: {
          Well: { ...EXPECT_YES, query: '1 - max by (controller) (keelson_controller_failing)' },
          'Rounds in 10 minutes': {
            query: 'sum by (controller) (increase(keelson_controller_passes_total[10m]))',
            decimals: 0,
          },
        },
      }),
    ],
  ],
}
