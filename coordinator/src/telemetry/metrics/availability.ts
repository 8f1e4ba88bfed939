/**
 * Exports Prometheus metrics of the coordinators, etcd's space and the cluster's failure tolerance.
 */
import type { LocatedControlPlane } from '../../api/index.ts'
import { failureTolerance } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** The embedded store has no samples for coordinators or etcd. */
export function availabilityMetrics(
  state: StateView,
  plane: LocatedControlPlane,
): readonly Metric[] {
  const { members, missing, running } = plane
  const tolerance = failureTolerance(state, plane)
  const parts = tolerance && {
    data: tolerance.data,
    vms: tolerance.vms,
    control_plane: tolerance.controlPlane,
    ...(tolerance.kubernetes && { kubernetes: tolerance.kubernetes }),
    ...(tolerance.gateways && { gateways: tolerance.gateways }),
    ...(tolerance.apps && { apps: tolerance.apps }),
  }

  return [
    gauge(
      'coordinator_up',
      'Whether the coordinator is running and connected to etcd.',
      [...running, ...missing].map((one) => ({
        labels: { address: one.address },
        value: Number(running.includes(one)),
      })),
    ),
    gauge(
      'store_member_quota_used_ratio',
      "Size of the etcd member's database, as a fraction of its quota.",
      members.flatMap(({ endpoint, quotaBytes, sizeBytes }) =>
        quotaBytes ? { labels: { endpoint }, value: sizeBytes / quotaBytes } : [],
      ),
    ),
    gauge(
      'node_failure_tolerated',
      'Whether the part (data, vms, gateways, apps, control_plane or kubernetes) recovers automatically from any one node failure.',
      Object.entries(parts ?? {}).map(([part, { outcome }]) => ({
        labels: { part },
        value: Number(outcome === 'Survives' || outcome === 'Empty'),
      })),
    ),
  ]
}
