/** Passes the cloud-init data in a VM's record to KubeVirt, which builds the seed from Secrets. */
import type { VirtualMachine } from '@keelson/shared/api'
import {
  buildNetworkConfig,
  EMPTY_USER_DATA,
  type GuestNetworkSettings,
} from '@keelson/shared/cloud-init'
import { type KubeObject, SECRETS } from '../../api-server/index.ts'
import { VM_NAME_LABEL, vmNamespace } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import { createApplier } from './apply.ts'
import type { Guest } from './guest.ts'
import { keelsonNetworkPorts } from './network-attachments.ts'

/** KubeVirt takes every entry of a Secret for an SSH key, so the keys need their own. */
const SECRET_PREFIXES = ['cloud-init', 'ssh-keys'] as const

type Files = Readonly<Record<string, string>>

/** Creates the function that writes a VM's Secrets, and returns its guest with them. */
export function createSeedWriter(
  world: ControllerContext,
): (vm: VirtualMachine, guest: Guest) => Promise<Guest> {
  const apply = createApplier(world)

  return async (vm, guest) => {
    const { cloudInit } = vm.spec!
    if (!cloudInit) return guest

    const networkData = await networkDataOf(world, vm)
    const data = secretOf(vm, 'cloud-init', {
      userdata: cloudInit.userData || EMPTY_USER_DATA,
      ...(networkData && { networkdata: networkData }),
    })

    await apply(SECRETS, data)

    const entries = cloudInit.sshKeys.map((key, index) => [`key${index}`, key])
    const keys = secretOf(vm, 'ssh-keys', Object.fromEntries(entries))
    await apply(SECRETS, keys)

    // The network data finds each interface by the MAC address that the coordinator allocated.
    const networks = guest.networks.map((network) => {
      const allocated = vm.status!.interfaces.find(({ name }) => name === network.name)
      return { ...network, macAddress: allocated?.macAddress ?? '' }
    })

    return {
      ...guest,
      networks,
      cloudInit: data.metadata.name,
      sshKeys: keys.metadata.name,
      hasNetworkData: networkData !== undefined,
    }
  }
}

/** Deletes a VM's Secrets, if it has any. */
export async function removeSeed({ api }: ControllerContext, vm: VirtualMachine): Promise<void> {
  for (const prefix of SECRET_PREFIXES) await api.remove(SECRETS, secretOf(vm, prefix, {}))
}

/** Undefined without interfaces: cloud-init then uses DHCP on the pod network. */
async function networkDataOf(
  { cluster }: ControllerContext,
  vm: VirtualMachine,
): Promise<string | undefined> {
  const { interfaces } = vm.status!
  if (interfaces.length === 0) return undefined

  const networks = new Map<string, GuestNetworkSettings>()
  for (const { network: name } of keelsonNetworkPorts(vm)) {
    const { network } = await cluster.api.networks.getNetwork({ name })
    networks.set(name, { spec: network!.spec!, status: network!.status! })
  }

  return buildNetworkConfig(interfaces, networks)
}

function secretOf(
  { meta }: VirtualMachine,
  prefix: (typeof SECRET_PREFIXES)[number],
  files: Files,
): KubeObject & { readonly data: Files } {
  const { name, tenant, uid } = meta!
  const labels = { ...MANAGED_BY_LABEL, [VM_NAME_LABEL]: name }
  const encoded = Object.entries(files).map(([file, text]) => [
    file,
    Buffer.from(text).toString('base64'),
  ])

  // A name that a user chooses could be that of an app's Secret.
  const metadata = { name: `${prefix}-${uid}`, namespace: vmNamespace(tenant), labels }
  return { metadata, data: Object.fromEntries(encoded) }
}
