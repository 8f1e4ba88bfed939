/** Computes the labels and taints of a Kubernetes node from its Keelson node (host). */
import { ConditionStatus, type Node } from '@keelson/shared/api'
import { RACK_LABEL, SOUND_CONDITION } from '@keelson/shared/model'
import type { KubeObject } from '../../api-server/index.ts'

/** A node, as far as it is changed here. */
export interface KubeNode extends KubeObject {
  readonly spec: { readonly taints?: readonly KubeTaint[] }
  readonly status?: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
  }
}

/** What keeps pods away. */
export interface KubeTaint {
  readonly key: string
  readonly value?: string
  readonly effect: string
  readonly timeAdded?: string
}

const HOST = 'keelson.io/host'
const PROFILE = 'keelson.io/hardware-profile'
const ZONE = 'topology.kubernetes.io/zone'
const UNSOUND = 'keelson.io/unsound'
/** Lets Kubernetes give up the pods of a node, and that their volumes are attached there. */
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service'
/** Value of the taint above where it is ours to take away. */
const BY_US = 'keelson'

/** Whether the node's kubelet answers. */
export function isReady({ status }: KubeNode): boolean {
  return (status?.conditions ?? []).some((one) => one.type === 'Ready' && one.status === 'True')
}

/** Whether Keelson has declared the node dead. */
export function isOutOfService({ spec }: KubeNode): boolean {
  return (spec.taints ?? []).some(({ key, value }) => key === OUT_OF_SERVICE && value === BY_US)
}

/**
 * The merge patch that syncs a Kubernetes node with its Keelson node; undefined if it is in sync.
 * Failure domain labels set by others stay. `isOut`: the Keelson node is dead.
 */
export function planNodePatch(
  node: KubeNode,
  host: Node | undefined,
  isOut = false,
): object | undefined {
  const labels = labelChanges(node, host)
  const taints = taintChange(node.spec.taints ?? [], host, isOut)
  if (Object.keys(labels).length === 0 && !taints) return undefined

  const { resourceVersion } = node.metadata
  return {
    metadata: { labels, ...(taints && { resourceVersion }) },
    ...(taints && { spec: { taints } }),
  }
}

function labelChanges(node: KubeNode, host: Node | undefined): Record<string, string | null> {
  const there = node.metadata.labels ?? {}
  const known = host?.meta?.labels ?? {}
  const wanted: Record<string, string | undefined> = {
    [HOST]: host?.meta?.name,
    [PROFILE]: host?.spec?.profile || undefined,
  }

  for (const domain of [ZONE, RACK_LABEL]) {
    if (there[domain] === undefined && known[domain] !== undefined) wanted[domain] = known[domain]
  }

  return Object.fromEntries(
    Object.entries(wanted)
      .filter(([label, value]) => there[label] !== value)
      .map(([label, value]) => [label, value ?? null]),
  )
}

/** All taints of the node as they should be; undefined if they are. */
function taintChange(
  there: readonly KubeTaint[],
  host: Node | undefined,
  isOut: boolean,
): readonly KubeTaint[] | undefined {
  const isOurs = ({ key, value }: KubeTaint) =>
    key === UNSOUND || (key === OUT_OF_SERVICE && value === BY_US)

  const others = there.filter((one) => !isOurs(one))
  const ours = [
    ...(isUnsound(host) ? [{ key: UNSOUND, effect: 'NoSchedule' }] : []),
    ...(isOut ? [{ key: OUT_OF_SERVICE, value: BY_US, effect: 'NoExecute' }] : []),
  ].filter(({ key }) => others.every((one) => one.key !== key))

  const keysOf = (taints: readonly KubeTaint[]) =>
    taints
      .map(({ key }) => key)
      .sort()
      .join()

  return keysOf(there.filter(isOurs)) === keysOf(ours) ? undefined : [...others, ...ours]
}

function isUnsound(host: Node | undefined): boolean {
  return (host?.status?.conditions ?? []).some(
    ({ status, type }) =>
      type === SOUND_CONDITION && status === ConditionStatus.CONDITION_STATUS_FALSE,
  )
}
