/** Reserves the floating IP of a new VM, under the VM's name. */
import { type FloatingIp, qualifiedName } from '@keelson/shared/model'
import {
  ApiCallError,
  CODE,
  callApi,
  createFloatingIp,
  getFloatingIp,
  getRouter,
  type Method,
  updateFloatingIp,
} from '@keelson/shared/web'
import { linesOf, type Values } from '../forms/index.ts'
import type { RunContext } from './action.ts'
import { sameSpec } from './preconditions.ts'
import { specChanges } from './spec-changes.ts'

type Assignment = readonly [
  Method<object, { readonly floatingIp?: FloatingIp | undefined }>,
  object,
]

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

/** The request that gives the address to a VM, or leaves it unassigned. */
async function planAssignment(values: Values, virtualMachine: string): Promise<Assignment> {
  const { name = '', tenant = '' } = values
  const network = await externalNetwork(values)
  const existing = await findReservation(name, tenant)
  if (!existing) return [createFloatingIp, { name, tenant, spec: { network, virtualMachine } }]

  // An earlier VM of this name has left its reservation behind.
  const { meta, spec } = existing
  if (spec.virtualMachine !== '' || spec.network !== network) {
    throw new Error(
      `floating IP ${name} exists for another VM or network; create the VM without one, and add it afterward`,
    )
  }

  const changes = specChanges(spec, { ...spec, virtualMachine })
  return [updateFloatingIp, { name: meta.name, ...changes, ...sameSpec(meta) }]
}

/** Throws if the address cannot be had. The VM is left out, because it does not exist yet. */
export async function checkFloatingIp(values: Values): Promise<void> {
  const [method, request] = await planAssignment(values, '')
  await callApi(method, { ...request, dryRun: true })
}

/** Returns the address, except in a dry run. */
export async function assignFloatingIp(
  values: Values,
  { sendUnchecked }: RunContext,
): Promise<string | undefined> {
  const { name = '', tenant = '' } = values
  const [method, request] = await planAssignment(values, qualifiedName(tenant, name))
  return (await sendUnchecked(method, request))?.floatingIp?.status.address
}
