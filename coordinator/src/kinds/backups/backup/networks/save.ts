/**
 * Captures a VM's configuration and its network objects for the backup manifest; see
 * `../source.ts`.
 */
import type {
  FloatingIpSpec,
  KubernetesObject,
  LoadBalancerSpec,
  NetworkSpec,
  ObjectMeta,
  RouterSpec,
  SecurityGroup,
  SecurityGroupSpec,
  VirtualMachineInterface,
  VirtualMachineSpec,
} from '@keelson/shared/model'
import { parseSelector } from '@keelson/shared/model'
import type { ClosedDirections, StateView, VmRecord } from '../../../../state/index.ts'
import { closedBy } from '../../../common/closed-vms.ts'
import type { Labels } from '../../../common/command.ts'
import { bound } from '../../../networks/floating-ip/binding.ts'
import { reservedIpsOf } from '../../../networks/network/reserved-ips.ts'

/** An object as a manifest for `apply` would describe it. Names are IDs. */
export interface SavedObject<Spec> {
  readonly name: string
  /** Empty for the administrator. */
  readonly tenant: string
  readonly labels: Labels
  readonly spec: Spec
}

/** A VM with the addresses it had, and the network objects around it. */
export interface SavedVm extends SavedObject<VirtualMachineSpec> {
  /** Absent for version 1. */
  readonly hardwareVersion?: number
  /** Absent if it was never in a security group, and in the backups of earlier releases. */
  readonly closed?: ClosedDirections
  /** Its VMInstance, with the manifest. */
  readonly instance?: KubernetesObject | undefined
  readonly addresses: readonly Pick<VirtualMachineInterface, 'macAddress' | 'ipAddresses'>[]
  readonly networks: readonly SavedObject<NetworkSpec>[]
  readonly routers: readonly SavedObject<RouterSpec>[]
  readonly securityGroups: readonly SavedObject<SecurityGroupSpec>[]
  readonly loadBalancers: readonly SavedObject<LoadBalancerSpec>[]
  /** Its reserved floating IPs; absent for none. */
  readonly floatingIps?: readonly SavedObject<FloatingIpSpec>[]
}

/** The part of a record that a restore needs. */
export function toSavedObject<Spec>({
  meta,
  spec,
}: {
  meta: ObjectMeta
  spec: Spec
}): SavedObject<Spec> {
  return { name: meta.name, tenant: meta.tenant ?? '', labels: meta.labels, spec }
}

/** Saves a VM with its networks, and with the objects that route or filter its traffic. */
export function saveVm(state: StateView, vm: VmRecord): SavedVm {
  const attached = vm.spec.interfaces.map(({ network }) => network)
  const routers = [...state.table('router').values()].filter(
    ({ meta, spec }) =>
      meta.deletionRequestedAt === undefined && spec.networks.some((one) => attached.includes(one)),
  )

  const networks = new Set([...attached, ...routers.flatMap(({ spec }) => spec.networks)])
  const selectsVm = ({ meta, spec }: { meta: ObjectMeta; spec: { machineSelector: string } }) =>
    meta.tenant === vm.meta.tenant && parseSelector(spec.machineSelector)(vm.meta.labels)

  const groups = [...state.table('securityGroup').values()].filter(selectsVm)
  const closed = closedBy(groups) ?? vm.closed
  const floatingIps = reservedIpsOf(state, vm.meta.name).map((ip) => {
    const { address, internalNetwork } = bound(state, ip).status
    const spec = { ...ip.spec, address, ...(internalNetwork && { internalNetwork }) }
    return toSavedObject({ meta: ip.meta, spec })
  })

  return {
    ...toSavedObject(vm),
    ...(floatingIps.length > 0 && { floatingIps }),
    ...(closed && { closed }),
    ...(vm.hardwareVersion && { hardwareVersion: vm.hardwareVersion }),
    ...(vm.meta.kubernetes?.manifest && { instance: vm.meta.kubernetes }),
    addresses: vm.status.interfaces.map(({ ipAddresses, macAddress }) => ({
      macAddress,
      ipAddresses,
    })),
    networks: [...networks]
      .flatMap((name) => state.table('network').get(name) ?? [])
      .map(toSavedObject),
    routers: routers.map(({ meta, spec, status: { floatingAddresses } }) => {
      const exit = spec.exit && { exit: { ...spec.exit, floatingAddresses } }
      return toSavedObject({ meta, spec: { ...spec, ...exit } })
    }),
    securityGroups: withReferencedGroups(state, groups).map(toSavedObject),
    loadBalancers: [...state.table('loadBalancer').values()]
      .filter(selectsVm)
      .map(({ meta, spec, status }) =>
        toSavedObject({ meta, spec: { ...spec, address: status.address } }),
      ),
  }
}

function withReferencedGroups(state: StateView, groups: readonly SecurityGroup[]): SecurityGroup[] {
  const all = new Set(groups)
  for (const { spec } of all) {
    for (const name of spec.rules.flatMap((rule) => rule.groups)) {
      const group = state.table('securityGroup').get(name)
      if (group) all.add(group)
    }
  }

  return [...all]
}

/** The VM without its interfaces, and without the network resources that were saved for them. */
export function withoutNetworking(vm: SavedVm): SavedVm {
  const spec = { ...vm.spec, interfaces: [] }
  return { ...vm, spec, routers: [], securityGroups: [], loadBalancers: [], floatingIps: [] }
}
