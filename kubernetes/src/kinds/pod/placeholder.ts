/**
 * Keeps kube-scheduler from the memory of libvirt VMs, with one idle pod per node that requests it.
 */
import { isCode } from '@keelson/shared/errors'
import { type ApiServer, type KubeObject, PODS, quantityOrZero } from '../../api-server/index.ts'
import { NODES, placeholderKey } from '../node/index.ts'
import { type FullPod, placedPod, STEPS } from './requests.ts'

/** The scheduler counts the pod even on a node that cannot pull this. */
const IMAGE = 'registry.k8s.io/pause:3.10.1'
const CONTAINER = 'pause'
/** A pod without any request has another QoS class, and could not be resized. */
const SMALLEST_BYTES = 1

interface SizedNode extends KubeObject {
  readonly status?: { readonly allocatable?: { readonly memory?: string } }
}

/** The memory of a node's other pods. */
export interface PodMemory {
  /** What the coordinator leaves to them; undefined for no limit. */
  readonly limitBytes: number | undefined
  readonly requestedBytes: number
}

/** Creates, resizes or deletes a node's placeholder, so that the limit is all that remains. */
export async function reconcilePlaceholder(
  api: ApiServer,
  name: string,
  { limitBytes, requestedBytes }: PodMemory,
): Promise<void> {
  const key = placeholderKey(name)
  const [node, pod] = await Promise.all([
    api.get<SizedNode>(NODES, name),
    api.get<FullPod>(PODS, key),
  ])

  const allocatableBytes = quantityOrZero(node?.status?.allocatable?.memory)

  // Requests are reported rounded up, which must not take them past the limit.
  const wantedBytes =
    limitBytes === undefined ? 0 : allocatableBytes - limitBytes + (limitBytes % STEPS.memoryBytes)
  if (!node || wantedBytes <= 0) return pod && api.remove(PODS, pod)

  // The kubelet would evict other pods to admit a larger one. A resize evicts none.
  const fittingBytes = Math.max(
    SMALLEST_BYTES,
    Math.min(wantedBytes, allocatableBytes - requestedBytes),
  )

  if (pod) {
    const { node: placedOn, use } = placedPod(pod)
    const isActive = placedOn !== undefined
    if (isActive && use.memoryBytes === wantedBytes) return

    if (isActive && ((await resize(api, key, wantedBytes)) || use.memoryBytes === fittingBytes)) {
      return
    }

    await api.remove(PODS, pod)
  }

  await api.create(PODS, placeholderPod(node, fittingBytes))
}

/** False if the API server or kubelet cannot resize pods, as before Kubernetes 1.33. */
async function resize(api: ApiServer, key: string, bytes: number): Promise<boolean> {
  try {
    await api.patch(PODS, key, { spec: { containers: [container(bytes)] } }, 'resize')
    return true
  } catch (error) {
    if (isCode(error, 'NOT_FOUND') || isCode(error, 'INVALID_ARGUMENT')) return false
    throw error
  }
}

function container(bytes: number): object {
  return {
    name: CONTAINER,
    image: IMAGE,
    resources: { requests: { memory: String(bytes) } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      runAsNonRoot: true,
      runAsUser: 65_535,
      seccompProfile: { type: 'RuntimeDefault' },
    },
  }
}

function placeholderPod({ metadata: node }: KubeObject, bytes: number): KubeObject {
  const [namespace = '', name = ''] = placeholderKey(node.name).split('/')
  // kubectl refuses to drain a node with a pod that has no controller.
  const owner = {
    apiVersion: 'v1',
    kind: 'Node',
    name: node.name,
    uid: node.uid!,
    controller: true,
  }

  return {
    metadata: { name, namespace, ownerReferences: [owner] },
    spec: {
      nodeName: node.name,
      // Preempting this pod would free no memory.
      priorityClassName: 'system-node-critical',
      tolerations: [{ operator: 'Exists' }],
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: 0,
      containers: [container(bytes)],
    },
  }
}
