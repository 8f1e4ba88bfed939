/** Reports control plane problems, such as unhealthy etcd members or an expiring CA. */

import {
  type DivergenceTimes,
  describeRotationWait,
  pendingNodes,
  revokedNodes,
} from '../../kinds/index.ts'
import type { ArchiveHealth } from '../../nodes/archive/index.ts'
import type { StateView } from '../../state/index.ts'
import type { LayerFailure, TroubledApp } from './apps.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

/** Runtime status that is not in the cluster state. */
export interface ControlPlaneStatus {
  readonly now: number
  /** When the cluster's authority ends. */
  readonly caExpiresAt: number
  /** Servers of the store, with what is wrong with them. */
  readonly members: readonly {
    readonly endpoint: string
    readonly problem: string
    readonly node?: string | undefined
  }[]
  /** Absent on a standby. */
  readonly archive?: ArchiveHealth | undefined
  /** The directory of the embedded store. */
  readonly storeDisk?: { readonly path: string; readonly freeBytes: number } | undefined
  /** How far a connected node's clock is ahead of this coordinator's. */
  readonly clockAheadMs?: (node: string) => number | undefined
  /** The systemd units of a connected node's timers whose last run has failed. */
  readonly failedJobs?: (node: string) => readonly string[] | undefined
  /** Set if the store's endpoints belong to more than one etcd cluster. */
  readonly separateClusters?: string | undefined
  readonly missingCoordinators?: readonly {
    readonly address: string
    readonly node?: string | undefined
  }[]
  /** What the coordinator does by itself, with why that fails. */
  readonly controllers: readonly { readonly name: string; readonly lastError: string }[]
  readonly troubledApps?: ReadonlyMap<string, TroubledApp> | undefined
  readonly layerFailures?: ReadonlyMap<string, LayerFailure> | undefined
  /** Since when no Kubernetes layer is connected. */
  readonly layerAbsentSince?: number | undefined
  /** Records that cannot be exchanged with their nodes. */
  readonly syncFaults?: readonly FindingCase[]
  /** Whether a monitoring system reads the metrics; absent if that is not known. */
  readonly isScraped?: boolean | undefined
  /** Absent on a standby, and until a new leader has checked all resources. */
  readonly divergenceTimes?: DivergenceTimes | undefined
}

const DAY_MS = 24 * 3_600_000
/** Replacing an authority takes planning. */
const AUTHORITY_MS = 90 * DAY_MS

/** Unhealthy etcd members and controllers, and an expiring CA. */
export function clusterFindings(
  state: StateView,
  around: ControlPlaneStatus,
): readonly FindingGroup[] {
  const {
    caExpiresAt,
    controllers,
    members,
    missingCoordinators = [],
    now,
    separateClusters,
  } = around

  const days = Math.floor((caExpiresAt - now) / DAY_MS)
  return [
    {
      reason: 'StoreSplit',
      urgency: 'Now',
      one: 'The etcd members are separate clusters, so the state is not replicated',
      many: '',
      command: 'keelson cluster backup create keelson.backup',
      cases: separateClusters ? [{ subject: 'store/etcd', message: separateClusters }] : [],
    },
    {
      reason: 'CoordinatorDown',
      urgency: 'Now',
      one: 'Coordinator {} is down',
      many: '{} coordinators are down',
      command: 'keelson cluster coordinator list',
      effect: () => 'fewer standbys can take over if the leader fails',
      cases: missingCoordinators.map(({ address, node }) => ({
        subject: `coordinator/${address}`,
        causes: node ? [`node/${node}`] : [],
      })),
    },
    {
      reason: 'StoreMemberUnwell',
      urgency: 'Now',
      one: 'etcd member {} is unhealthy',
      many: '{} etcd members are unhealthy',
      command: 'keelson cluster coordinator list',
      cases: members
        .filter(({ problem }) => problem !== '')
        .map(({ endpoint, node, problem }) => ({
          subject: `store/${endpoint}`,
          message: problem,
          causes: node ? [`node/${node}`] : [],
        })),
    },
    {
      reason: 'ControllerFails',
      urgency: 'Soon',
      one: 'Controller {} is failing',
      many: '{} controllers are failing',
      command: 'keelson cluster status -o wide',
      cases: controllers
        .filter(({ lastError }) => lastError !== '')
        .map(({ lastError, name }) => ({ subject: `controller/${name}`, message: lastError })),
    },
    {
      reason: 'AuthorityEnds',
      urgency: 'Soon',
      one: 'The cluster CA certificate expires',
      many: '',
      command: 'keelson cluster ca rotate',
      effect: () => `in ${days} days; after that no node can connect`,
      cases: caExpiresAt - now < AUTHORITY_MS ? [{ subject: 'cluster/authority' }] : [],
    },
    ...certificateFindings(state),
  ]
}

function certificateFindings(state: StateView): readonly FindingGroup[] {
  const command = 'keelson cluster ca status'
  const next = state.authority.get('ca')?.next
  return [
    {
      reason: 'CaRotationUnfinished',
      urgency: 'Soon',
      one: 'A CA rotation is in progress',
      many: '',
      command,
      effect: () => `the old CA is still trusted; ${describeRotationWait(state)}`,
      cases: next ? [{ subject: 'cluster/authority', since: next.startedAt }] : [],
    },
    {
      reason: 'NodeCaOutdated',
      urgency: 'Soon',
      one: '{} has not followed the CA rotation',
      many: '{} nodes have not followed the CA rotation',
      command,
      cases: pendingNodes(state).map(({ name, reason }) => ({
        subject: `node/${name}`,
        message: reason,
      })),
    },
    {
      reason: 'NodeRevoked',
      urgency: 'Soon',
      one: 'The certificate of {} is revoked',
      many: 'The certificates of {} nodes are revoked',
      command,
      effect: () => 'a revoked node stays offline until it is enrolled again',
      cases: revokedNodes(state).map((name) => ({ subject: `node/${name}` })),
    },
  ]
}
