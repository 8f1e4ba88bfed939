/** Reserves the floating IP of a new VM, under the VM's name. */
import { type FloatingIp, qualifiedName } from '@keelson/shared/model'
import {
  ApiCallError,
  CODE,
  callApi,
  createFloatingIp,
  getFloatingIp,
  getRouter,
  updateFloatingIp,
} from '@keelson/shared/web'
import { applyCommand, linesOf, type Values } from '../forms/index.ts'
import { sameSpec } from './preconditions.ts'

/** The external network of the chosen router. Throws unless the router can reach the VM. */
async function externalNetwork({ networks, router: name = '' }: Values): Promise<string> {
  const { spec } = (await callApi(getRouter, { name })).router!
  if (!linesOf(networks).some((network) => spec.networks.includes(network))) {
    throw new Error(
      `router ${name} needs the VM on one of its networks: ${spec.networks.join(', ')}`,
    )
  }

  return spec.exit?.network ?? ''
}

async function findReservation(name: string, tenant: string): Promise<FloatingIp | undefined> {
  try {
    const { floatingIp } = await callApi(getFloatingIp, { name: qualifiedName(tenant, name) })
    // For an administrator, a name without a tenant can also match a tenant's.
    return (floatingIp?.meta.tenant ?? '') === tenant ? floatingIp : undefined
  } catch (error) {
    if (error instanceof ApiCallError && error.code === CODE.notFound) return undefined
    throw error
  }
}

/** Returns the address. A dry run leaves the VM out, because it does not exist yet. */
export async function assignFloatingIp(values: Values, dryRun: boolean): Promise<string> {
  const { name = '', tenant = '' } = values
  const network = await externalNetwork(values)
  const virtualMachine = dryRun ? '' : qualifiedName(tenant, name)

  const existing = await findReservation(name, tenant)
  if (!existing) {
    const request = { name, tenant, spec: { network, virtualMachine }, dryRun }
    return (await callApi(createFloatingIp, request)).floatingIp!.status.address
  }

  // An earlier VM of this name has left its reservation behind.
  const { meta, spec, status } = existing
  if (spec.virtualMachine !== '' || spec.network !== network) {
    throw new Error(
      `floating IP ${name} exists for another VM or network; create the VM without one, and add it afterward`,
    )
  }

  await callApi(updateFloatingIp, {
    name: meta.name,
    spec: { ...spec, virtualMachine },
    dryRun,
    ...sameSpec(meta),
  })

  return status.address
}

/** The equivalent CLI command. */
export async function assignFloatingIpCommand(values: Values): Promise<string> {
  const { name = '', tenant } = values
  const spec = { network: await externalNetwork(values), virtualMachine: name }
  return applyCommand('FloatingIp', { name, tenant }, spec)
}
