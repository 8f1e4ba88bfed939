/** Reports failures of the Kubernetes that `platform install` has set up. */
import { isPlatformReady, PLATFORM_ROLE_LABEL } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { ControlPlaneStatus } from './cluster.ts'
import type { FindingGroup } from './finding-group.ts'

/** Long enough for another node's layer to take over. */
const TAKEOVER_MS = 60_000

/** The layer holds a lease in Kubernetes, so it disconnects when the control plane fails. */
export function kubernetesFindings(
  state: StateView,
  { layerAbsentSince: since, now }: ControlPlaneStatus,
): readonly FindingGroup[] {
  const nodes = [...state.nodes.values()].filter(({ meta }) => PLATFORM_ROLE_LABEL in meta.labels)
  if (nodes.length === 0 || state.cluster.get('info')?.shutDownAt !== undefined) return []

  const isDown = since !== undefined && now - since > TAKEOVER_MS
  const offlineMembers = nodes.filter(
    ({ meta, status }) =>
      status.phase === 'Offline' && meta.labels[PLATFORM_ROLE_LABEL] === 'control-plane',
  )

  // An offline node has its own finding.
  const unready = nodes.filter(
    ({ meta, status }) => status.phase === 'Online' && !isPlatformReady(meta.labels, status.bootId),
  )

  return [
    {
      reason: 'KubernetesDown',
      urgency: 'Now',
      one: 'The Kubernetes control plane or the Kubernetes layer is down',
      many: '',
      command: 'keelson platform install',
      effect: () => 'apps cannot be changed, and do not fail over',
      cases: isDown
        ? [
            {
              subject: 'cluster/kubernetes',
              since,
              causes: offlineMembers.map(({ meta }) => `node/${meta.name}`),
            },
          ]
        : [],
    },
    {
      reason: 'KubernetesNodeNotReady',
      urgency: 'Soon',
      one: 'Kubernetes is not ready on {}',
      many: 'Kubernetes is not ready on {} nodes',
      command: 'keelson platform install',
      effect: () => 'the kubelet, the API server or its etcd member is down or still starting',
      cases: isDown ? [] : unready.map(({ meta }) => ({ subject: `node/${meta.name}` })),
    },
  ]
}
