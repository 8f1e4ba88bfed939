/**
 * Hooks that load existing networks, VMs, volumes and other resources as choices for form fields.
 */
import type { Network, ObjectMeta, Router } from '@keelson/shared/model'
import {
  listImages,
  listNetworks,
  listRouters,
  listStorageClasses,
  listVirtualMachines,
  listVolumes,
} from '@keelson/shared/web'
import { useIdentity, useQuery } from '../data/index.ts'
import { bytes, countWithNoun } from '../format.ts'
import type { Option, UseOptions, Values } from './field.ts'

/** The largest page that the API returns. */
export const FULL_PAGE = { pageSize: 1000 } as const

/** The tenant that a form acts for; empty for the administrator's own resources. */
export function useOwner({ tenant }: Values): string {
  const own = useIdentity().value?.tenant
  return tenant || own || ''
}

/** A list request for the resources of the form's tenant. */
export function useOwnedQuery(values: Values): {
  readonly pageSize: number
  readonly where: readonly string[]
} {
  return { ...FULL_PAGE, where: [`meta.tenant=${useOwner(values)}`] }
}

/** A resource as an option, with details in parentheses. */
export const optionOf = ({ name }: Pick<ObjectMeta, 'name'>, details = ''): Option => ({
  value: name,
  label: details ? `${name} (${details})` : name,
})

/** Whether a network is a VLAN or flat network. */
export const isExternal = ({ spec }: Network): boolean => spec.physicalNetwork !== ''

/** The tenant's own networks and those shared with it. */
export function useNetworks(values: Values): readonly Network[] | undefined {
  const owner = useOwner(values)
  const dependence = { on: ['network'] }
  const own = useQuery(listNetworks, useOwnedQuery(values), dependence).value?.networks
  const query = { ...FULL_PAGE, where: ['spec.sharedWithChildren=true'] }
  const shared = useQuery(listNetworks, query, dependence).value?.networks
  const isInherited = ({ meta: { tenant = '' } }: Network): boolean =>
    tenant !== owner && (tenant === '' || tenant === 'root' || owner.startsWith(`${tenant}-`))

  return own && shared && [...own, ...shared.filter(isInherited)]
}

/** Usable networks that pass `filter`. */
export function networkOptions(filter: (network: Network) => boolean = () => true): UseOptions {
  return function useNetworkOptions(values) {
    return useNetworks(values)
      ?.filter(filter)
      .map(({ meta, spec }) => optionOf(meta, spec.subnets.map(({ cidr }) => cidr).join(', ')))
  }
}

/** The tenant's routers. */
export const useRouters = (values: Values): readonly Router[] | undefined =>
  useQuery(listRouters, useOwnedQuery(values), { on: ['router', 'hostItem'] }).value?.routers

/** The tenant's routers. */
export const useRouterOptions: UseOptions = (values) =>
  useRouters(values)?.map(({ meta }) => optionOf(meta))

/** The tenant's VMs. */
export const useVmOptions: UseOptions = (values) =>
  useQuery(listVirtualMachines, useOwnedQuery(values), { on: ['vm'] }).value?.virtualMachines.map(
    ({ meta }) => optionOf(meta),
  )

/** The tenant's volumes. */
export const useVolumeOptions: UseOptions = (values) => {
  const owned = useOwnedQuery(values)
  const answer = useQuery(listVolumes, owned && { ...owned, hideInternal: true }, {
    on: ['volume'],
  })

  return answer.value?.volumes.map(({ meta, spec }) => optionOf(meta, bytes(spec.sizeBytes)))
}

/** The tenant's images and the shared ones. */
export const useImageOptions: UseOptions = (values) => {
  const owner = useOwner(values)
  return useQuery(listImages, FULL_PAGE, { on: ['image'] })
    .value?.images.filter(
      ({ meta: { tenant = '' }, spec }) => tenant === owner || !(tenant || spec.private),
    )
    .map(({ meta, status: { phase, sizeBytes } }) =>
      optionOf(meta, phase === 'Ready' ? bytes(sizeBytes) : phase.toLowerCase()),
    )
}

/** All storage classes. */
export const useClassOptions: UseOptions = () =>
  useQuery(listStorageClasses, FULL_PAGE, { on: ['class'] }).value?.storageClasses.map(
    ({ meta, spec }) => optionOf(meta, countWithNoun(spec.replicas, 'replica')),
  )
