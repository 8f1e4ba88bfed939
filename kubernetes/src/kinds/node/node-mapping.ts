/**
 * Maps Kubernetes nodes to Keelson nodes. This module calls the latter hosts, after their Host
 * objects.
 */
import { DRIVER } from '@keelson/shared/csi'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import type { KubeNode } from './plan.ts'

/** Nodes of Kubernetes. */
export const NODES: ObjectKind = { apiVersion: 'v1', kind: 'Node', plural: 'nodes' }
const CSI_NODES: ObjectKind = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'CSINode',
  plural: 'csinodes',
}

/** The drivers on a node. */
export interface CsiNode extends KubeObject {
  readonly spec: {
    readonly drivers?: readonly { readonly name: string; readonly nodeID: string }[] | null
  }
}

/**
 * The Keelson node name of a Kubernetes node: the name that its agent registered with the kubelet,
 * which may differ; otherwise the same name.
 */
export function keelsonNodeName(node: string, csiNodes: ReadonlyMap<string, CsiNode>): string {
  const drivers = csiNodes.get(node)?.spec.drivers ?? []
  return drivers.find(({ name }) => name === DRIVER)?.nodeID ?? node
}

/** The Kubernetes nodes and their Keelson nodes. */
export interface NodeMapping {
  all(): ReadonlyMap<string, KubeNode>
  hostOf(node: string): string
  /** Calls `look` for every Kubernetes node, and again whenever it or its Keelson node changes. */
  follow(look: (node: string) => void): void
  /** Resolves once every Kubernetes node is mapped to its Keelson node. */
  readonly listed: Promise<void>
}

/** Watches the mapping of Kubernetes nodes to Keelson nodes. */
export function watchNodeMapping({ cluster, objects }: ControllerContext): NodeMapping {
  const nodes = objects<KubeNode>(NODES, ({ metadata, spec: { taints }, status }) => ({
    metadata,
    spec: taints ? { taints } : {},
    // A node's full status has much more, such as all its images.
    status: {
      conditions: (status?.conditions ?? []).map(({ status, type }) => ({ status, type })),
    },
  }))

  const drivers = objects<CsiNode>(CSI_NODES)
  const hostNow = (node: string) => keelsonNodeName(node, drivers.all())
  return {
    all: nodes.all,
    hostOf: hostNow,
    follow(look) {
      const hosts = new Map<string, string>()
      /** Kubernetes nodes by Keelson node: a full scan for each is slow with thousands of nodes. */
      const byNode = new Map<string, Set<string>>()

      const change = (node: string) => {
        const host = hostNow(node)
        byNode.get(hosts.get(node) ?? '')?.delete(node)
        hosts.set(node, host)
        byNode.set(host, (byNode.get(host) ?? new Set()).add(node))
        look(node)
      }

      nodes.onChange(change)
      drivers.onChange(change)
      cluster.nodes.onChange((host) => {
        for (const node of byNode.get(host) ?? []) look(node)
      })
    },
    listed: drivers.listed,
  }
}

/** The key of the pod that stands for the libvirt VMs of a Kubernetes node. */
export function placeholderKey(node: string): string {
  return `keelson-csi/vm-memory-${node}`
}
