/** Collects all metrics and renders the response to a Prometheus scrape. */
import type { Term } from '../../api/index.ts'
import { clusterMetrics } from './cluster.ts'
import type { CommitTimes } from './commits.ts'
import { formatExposition } from './exposition.ts'
import { processMetrics } from './process.ts'

/** The source of a coordinator's metrics. */
export interface MetricsSource {
  readonly version: string
  /** The term it leads; undefined while it does not. */
  term(): Term | undefined
  /** Agent sessions that it forwards to the leader. */
  forwardedCount(): number
  readonly commits: CommitTimes
  /** When the certificate authority ends; undefined before it is known. */
  readonly authorityExpiresAt: () => number
}

/** All metrics as text. A standby coordinator reports only its own. */
export async function renderMetrics(source: MetricsSource): Promise<string> {
  const term = source.term()
  const one = (name: string, help: string, value: number, labels = {}) =>
    ({ name: `keelson_${name}`, help, type: 'gauge', samples: [{ labels, value }] }) as const

  return formatExposition([
    one('build_info', 'Version of the coordinator.', 1, { version: source.version }),
    one(
      'coordinator_leading',
      'Whether this coordinator is the leader.',
      Number(term !== undefined),
    ),
    one(
      'forwarded_sessions',
      'Agent sessions that this standby forwards to the leader.',
      source.forwardedCount(),
    ),
    one(
      'authority_expiry_timestamp_seconds',
      'Unix time at which the cluster CA certificate expires.',
      source.authorityExpiresAt() / 1_000,
    ),
    ...processMetrics(),
    source.commits.metric(),
    ...(term ? await clusterMetrics(term, source.authorityExpiresAt()) : []),
  ])
}
