/**
 * Labels nodes whose Open vSwitch is used by Kube-OVN or OVN-Kubernetes. OVN's manual calls a
 * second instance on one switch highly experimental, so Keelson's must not start there by accident.
 */
import type { VirtualMachine } from '@keelson/shared/api'
import type { KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { watchNodeMapping } from './node-mapping.ts'

/** Keelson node label: the CNI plugin that owns the node's Open vSwitch, or SHARED. */
export const SWITCH_LABEL = 'csi.keelson.io/open-vswitch'
/** An administrator's override that allows Keelson networks on the node anyway. */
const SHARED = 'shared'

/** Annotations by which networks keep what they know of a node. */
const OWNERS: Readonly<Record<string, string>> = {
  'k8s.ovn.org/node-subnets': 'ovn-kubernetes',
  'ovn.kubernetes.io/allocated': 'kube-ovn',
}

/**
 * The label to set on a Keelson node: null for none, undefined for no change. A node that already
 * has Keelson networks keeps running both.
 */
export function planSwitchLabel(
  { metadata }: KubeObject,
  label: string | undefined,
  isUsed: () => boolean,
): string | null | undefined {
  const [, owner] =
    Object.entries(OWNERS).find(([name]) => metadata.annotations?.[name] !== undefined) ?? []
  if (label === undefined) return owner && (isUsed() ? SHARED : owner)

  // What people write stays.
  if (label === owner || !Object.values(OWNERS).includes(label)) return undefined
  return owner ?? null
}

/** Creates the controller; its keys are names of nodes. */
export function createOvsOwnerController(world: ControllerContext): Controller {
  const { nodes: hosts, virtualMachines } = world.cluster
  const nodes = watchNodeMapping(world)
  const hasPorts =
    (host: string) =>
    ({ status }: VirtualMachine) =>
      [status!.node, status!.targetNode].includes(host) &&
      status!.interfaces.some(({ portKey }) => portKey !== undefined)

  return {
    name: 'switches',
    follow: nodes.follow,
    async reconcile(name) {
      await nodes.listed
      const node = nodes.all().get(name)
      const host = hosts.all().get(nodes.hostOf(name))
      if (!node || !host) return undefined

      const { labels, name: hostName } = host.meta!
      const isUsed = () => [...virtualMachines.all().values()].some(hasPorts(hostName))
      const label = planSwitchLabel(node, labels[SWITCH_LABEL], isUsed)
      if (label === undefined) return undefined

      await world.cluster.api.resources.updateLabels({
        kind: 'node',
        name: hostName,
        ...(label ? { setLabels: { [SWITCH_LABEL]: label } } : { removeLabels: [SWITCH_LABEL] }),
      })

      return undefined
    },
  }
}
