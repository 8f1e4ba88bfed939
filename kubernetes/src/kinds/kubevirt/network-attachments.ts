/**
 * Connects KubeVirt VMs to Keelson networks. Multus's "ovs" plugin adds an interface to the node's
 * bridge and tags it with its OVN port name. A port belongs to one VM, so each has its own
 * NetworkAttachmentDefinition.
 */
import type { VirtualMachine, VirtualMachineInterfaceStatus } from '@keelson/shared/api'
import { type KubeObject, keyOf, type ObjectKind } from '../../api-server/index.ts'
import { VM_NAME_LABEL } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { isManagedByKeelson, MANAGED_BY_LABEL } from '../published/index.ts'
import { createApplier } from './apply.ts'
import { isInstalled } from './engine.ts'
import type { Guest, GuestNetwork } from './guest.ts'

/** Multus's NetworkAttachmentDefinitions. */
export const NETWORK_ATTACHMENTS: ObjectKind = {
  apiVersion: 'k8s.cni.cncf.io/v1',
  kind: 'NetworkAttachmentDefinition',
  plural: 'network-attachment-definitions',
  namespaced: true,
}
/** The bridge on every node with Keelson networks. */
const BRIDGE = 'br-keelson'

/** Interfaces that are in networks of Keelson, and not in those that only nodes know. */
export function keelsonNetworkPorts({
  status,
}: VirtualMachine): readonly VirtualMachineInterfaceStatus[] {
  return status!.interfaces.filter(({ portKey }) => portKey !== undefined)
}

/** What Multus is to do for one interface. */
export function buildNetworkAttachment(
  vm: string,
  { name, namespace, owner }: Pick<Guest, 'name' | 'namespace' | 'owner'>,
  { name: nic, network }: Pick<VirtualMachineInterfaceStatus, 'name' | 'network'>,
  port: string,
) {
  const plugin = { cniVersion: '0.4.0', name: network, type: 'ovs', bridge: BRIDGE }
  return {
    metadata: {
      name: `${name}-${nic}`,
      namespace,
      labels: { ...MANAGED_BY_LABEL, [VM_NAME_LABEL]: vm },
      ...(owner && { ownerReferences: [owner] }),
    },
    spec: { config: JSON.stringify({ ...plugin, args: { cni: { ovnPort: port } } }) },
  }
}

/** Plugs guests into their networks. */
export function createNetworkAttacher(world: ControllerContext) {
  const { api, cluster } = world
  const apply = createApplier(world)
  const hasMultus = isInstalled(world, `${NETWORK_ATTACHMENTS.plural}.k8s.cni.cncf.io`)

  /** Port names, which never change, by VM and interface. */
  const known = new Map<string, string>()

  async function portId({ meta, status }: VirtualMachine, nic: string, network: string) {
    const { name, uid } = meta!
    const key = `${uid}/${nic}/${network}`
    if (!known.has(key)) {
      const { node } = status!
      const { ports } = await cluster.api.networks.listNetworkPorts({ network, node })
      const port = ports.find((one) => one.virtualMachine === name && one.interface === nic)
      if (port?.id) known.set(key, port.id)
    }

    return known.get(key)
  }

  return {
    /** The guest with its networks as KubeVirt knows them, or what is in the way. */
    async plug(vm: VirtualMachine, guest: Guest): Promise<Guest | string> {
      const ports = new Map(keelsonNetworkPorts(vm).map((port) => [port.name, port]))
      if (ports.size === 0) return guest

      if (!(await hasMultus())) {
        return `network "${keelsonNetworkPorts(vm)[0]!.network}" needs Multus and its plugin ovs-cni here`
      }

      const networks: GuestNetwork[] = []
      for (const network of guest.networks) {
        const port = ports.get(network.name)
        // A user may have their own attachment definition for a network of this name.
        const theirs =
          port && (await api.get(NETWORK_ATTACHMENTS, `${guest.namespace}/${network.network}`))
        if (!port || theirs) {
          networks.push(network)
          continue
        }

        const id = await portId(vm, port.name, port.network)
        if (!id) return `interface "${port.name}" has no port in network "${port.network}" yet`

        const wanted: KubeObject = buildNetworkAttachment(vm.meta!.name, guest, port, id)
        const seen = await api.get<KubeObject>(NETWORK_ATTACHMENTS, keyOf(wanted))
        if (seen && !isManagedByKeelson(seen)) {
          return `${NETWORK_ATTACHMENTS.kind} ${keyOf(wanted)} is not managed by Keelson: delete or rename it`
        }

        await (seen
          ? apply(NETWORK_ATTACHMENTS, wanted, seen)
          : api.apply(NETWORK_ATTACHMENTS, wanted))

        const { name } = wanted.metadata
        networks.push({ ...network, network: name, macAddress: port.macAddress })
      }

      return { ...guest, networks }
    },
    /** Removes the objects created for a VM in a namespace. */
    async unplug(vm: VirtualMachine, namespace: string): Promise<void> {
      if (keelsonNetworkPorts(vm).length === 0 || !(await hasMultus())) return

      const query = { labelSelector: `${VM_NAME_LABEL}=${vm.meta!.name}` }
      for (const one of await api.list<KubeObject>(NETWORK_ATTACHMENTS, { namespace, query })) {
        if (isManagedByKeelson(one)) await api.remove(NETWORK_ATTACHMENTS, one)
      }

      for (const key of known.keys()) {
        if (key.startsWith(vm.meta!.uid)) known.delete(key)
      }
    },
  }
}
