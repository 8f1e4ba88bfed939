/**
 * Connects KubeVirt VMs to Keelson networks. Multus's "ovs" plugin adds an interface to the node's
 * bridge and tags it with its OVN port name. A port belongs to one VM, so each has its own
 * NetworkAttachmentDefinition.
 */
import type { VirtualMachine, VirtualMachineInterfaceStatus } from '@keelson/shared/api'
import { type KubeObject, keyOf, type ObjectKind } from '../../api-server/index.ts'
import { MACHINE } from '../../cluster/index.ts'
import { isOurs, OURS } from '../published/index.ts'
import type { World } from '../world.ts'
import { createApplier } from './apply.ts'
import { isInstalled } from './engine.ts'
import type { Guest, GuestNetwork } from './guest.ts'

/** Multus's NetworkAttachmentDefinitions. */
export const ATTACHMENTS: ObjectKind = {
  apiVersion: 'k8s.cni.cncf.io/v1',
  kind: 'NetworkAttachmentDefinition',
  plural: 'network-attachment-definitions',
  namespaced: true,
}
/** The bridge on every node with Keelson networks. */
const BRIDGE = 'br-keelson'

/** Interfaces that are in networks of Keelson, and not in those that only nodes know. */
export function portsOf({ status }: VirtualMachine): readonly VirtualMachineInterfaceStatus[] {
  return status!.interfaces.filter(({ portKey }) => portKey !== undefined)
}

/** What Multus is to do for one interface. */
export function attachmentFor(
  machine: string,
  { name, namespace, owner }: Pick<Guest, 'name' | 'namespace' | 'owner'>,
  { name: nic, network }: Pick<VirtualMachineInterfaceStatus, 'name' | 'network'>,
  port: string,
) {
  const plugin = { cniVersion: '0.4.0', name: network, type: 'ovs', bridge: BRIDGE }
  return {
    metadata: {
      name: `${name}-${nic}`,
      namespace,
      labels: { ...OURS, [MACHINE]: machine },
      ...(owner && { ownerReferences: [owner] }),
    },
    spec: { config: JSON.stringify({ ...plugin, args: { cni: { ovnPort: port } } }) },
  }
}

/** Plugs guests into their networks. */
export function createPlugs(world: World) {
  const { api, cluster } = world
  const apply = createApplier(world)
  const hasMultus = isInstalled(world, `${ATTACHMENTS.plural}.k8s.cni.cncf.io`)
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
    async plug(machine: VirtualMachine, guest: Guest): Promise<Guest | string> {
      const ports = new Map(portsOf(machine).map((port) => [port.name, port]))
      if (ports.size === 0) return guest
      if (!(await hasMultus()))
        return `network "${portsOf(machine)[0]!.network}" needs Multus and its plugin ovs-cni here`
      const networks: GuestNetwork[] = []
      for (const network of guest.networks) {
        const port = ports.get(network.name)
        // A user may have their own attachment definition for a network of this name.
        const theirs = port && (await api.get(ATTACHMENTS, `${guest.namespace}/${network.network}`))
        if (!port || theirs) {
          networks.push(network)
          continue
        }
        const id = await portId(machine, port.name, port.network)
        if (!id) return `interface "${port.name}" has no port in network "${port.network}" yet`
        const wanted: KubeObject = attachmentFor(machine.meta!.name, guest, port, id)
        const seen = await api.get<KubeObject>(ATTACHMENTS, keyOf(wanted))
        if (seen && !isOurs(seen))
          return `${ATTACHMENTS.kind} ${keyOf(wanted)} is not managed by Keelson: delete or rename it`
        await (seen ? apply(ATTACHMENTS, wanted, seen) : api.apply(ATTACHMENTS, wanted))
        const { name } = wanted.metadata
        networks.push({ ...network, network: name, macAddress: port.macAddress })
      }
      return { ...guest, networks }
    },
    /** Removes the objects created for a VM in a namespace. */
    async unplug(machine: VirtualMachine, namespace: string): Promise<void> {
      if (portsOf(machine).length === 0 || !(await hasMultus())) return
      const query = { labelSelector: `${MACHINE}=${machine.meta!.name}` }
      for (const one of await api.list<KubeObject>(ATTACHMENTS, { namespace, query }))
        if (isOurs(one)) await api.remove(ATTACHMENTS, one)
      for (const key of known.keys()) if (key.startsWith(machine.meta!.uid)) known.delete(key)
    },
  }
}
