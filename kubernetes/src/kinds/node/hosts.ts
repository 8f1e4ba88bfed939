/** Which node of Kubernetes is which host of Keelson. */
import { DRIVER } from '@keelson/shared/csi'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { World } from '../world.ts'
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
 * Name of the host that a node is: what its agent told the kubelet, which knows it whatever the
 * node is called; without that the host of the same name.
 */
export function hostOf(node: string, csiNodes: ReadonlyMap<string, CsiNode>): string {
  const drivers = csiNodes.get(node)?.spec.drivers ?? []
  return drivers.find(({ name }) => name === DRIVER)?.nodeID ?? node
}

/** The nodes of a cluster, and the hosts they are. */
export interface Nodes {
  all(): ReadonlyMap<string, KubeNode>
  hostOf(node: string): string
  /** Calls `look` with every node, and again whenever it or its host has changed. */
  follow(look: (node: string) => void): void
  /** Resolves when it is known which host each node is. */
  readonly listed: Promise<void>
}

/** Watches which node is which host. */
export function nodesIn({ cluster, objects }: World): Nodes {
  const nodes = objects<KubeNode>(NODES, ({ metadata, spec: { taints }, status }) => ({
    metadata,
    spec: taints ? { taints } : {},
    // A node tells much more, such as all images that it has.
    status: {
      conditions: (status?.conditions ?? []).map(({ status, type }) => ({ status, type })),
    },
  }))
  const drivers = objects<CsiNode>(CSI_NODES)
  const hostNow = (node: string) => hostOf(node, drivers.all())
  return {
    all: nodes.all,
    hostOf: hostNow,
    follow(look) {
      const hosts = new Map<string, string>()
      /** Nodes by their hosts: to go through all nodes for each host takes long with thousands. */
      const byHost = new Map<string, Set<string>>()
      const change = (node: string) => {
        const host = hostNow(node)
        byHost.get(hosts.get(node) ?? '')?.delete(node)
        hosts.set(node, host)
        byHost.set(host, (byHost.get(host) ?? new Set()).add(node))
        look(node)
      }
      nodes.onChange(change)
      drivers.onChange(change)
      cluster.nodes.onChange((host) => {
        for (const node of byHost.get(host) ?? []) look(node)
      })
    },
    listed: drivers.listed,
  }
}
