/** Reserves, assigns and releases floating IPs. */
import { type FloatingIp, type FloatingIpSpec, sameData } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  checkVersion,
  findVm,
  isRepeatedCreate,
  newMeta,
  refuseStillDeleting,
  requireFound,
} from '../../common/lookup.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { takePublicAddress } from '../network/external-addresses.ts'
import { removeRouterEntries, routersOfVm, unbound } from '../network/floating-ips.ts'
import { mayUseNetwork } from '../network/records.ts'
import { externalSubnet } from '../network/routing.ts'
import { bound } from './binding.ts'

/** Reserves an address, and assigns it if the spec names a VM. */
export function decideCreateFloatingIp(
  state: StateView,
  command: CommandOf<'CreateFloatingIp'>,
): Decision {
  const { labels, name, spec, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('floating-ip', state.table('floatingIp').get(name), spec, tenant)) {
    return draft.decision({ name })
  }

  const address = takeFromRouter(draft, tenant, spec) ?? allocate(draft, tenant, spec)
  const ip: FloatingIp = {
    meta: newMeta(name, labels, stamp, command),
    spec,
    status: { address, phase: 'Reserved', message: '', internalAddress: '' },
  }

  checkTarget(draft, ip)
  checkInterface(state, ip)
  draft.put('floatingIp', name, bound(state, ip))
  draft.event('Normal', 'FloatingIpCreated', `floating-ip/${name}`, describe(ip))
  return draft.decision({ name })
}

/** Assigns the address to another VM, or to none. */
export function decideUpdateFloatingIp(
  state: StateView,
  command: CommandOf<'UpdateFloatingIp'>,
): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const before = requireFound(state.table('floatingIp').get(name), 'floating-ip', name)
  checkVersion('floating-ip', name, before.meta, expectedResourceVersion)

  const { address } = before.status
  if (spec.network !== before.spec.network || (spec.address || address) !== address) {
    refusePrecondition(
      `floating IP "${name}": its network and address (${address}) are immutable`,
      'create another floating IP instead',
    )
  }

  const draft = createDraft(state, stamp)
  if (sameData(spec, before.spec)) return draft.decision({ name })

  const isReassigned = spec.virtualMachine !== before.spec.virtualMachine
  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  const ip = { meta, spec, status: isReassigned ? unbound(before.status) : before.status }
  if (isReassigned) checkTarget(draft, ip)

  if (isReassigned || spec.internalNetwork !== before.spec.internalNetwork) {
    checkInterface(state, ip)
  }

  draft.put('floatingIp', name, bound(state, ip))
  draft.event('Normal', 'FloatingIpUpdated', `floating-ip/${name}`, describe(ip))
  return draft.decision({ name })
}

/** Releases the address. */
export function decideDeleteFloatingIp(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteFloatingIp'>,
): Decision {
  const { status } = requireFound(state.table('floatingIp').get(name), 'floating-ip', name)
  const draft = createDraft(state, stamp)
  draft.remove('floatingIp', name)
  draft.event('Normal', 'FloatingIpDeleted', `floating-ip/${name}`, `${status.address} is free`)
  return draft.decision({ name })
}

function describe({ spec: { virtualMachine }, status: { address } }: FloatingIp): string {
  return `${address} is ${virtualMachine ? `assigned to VM ${virtualMachine}` : 'unassigned'}`
}

/** Removes the entry for the same address and VM from the owner's router, if there is one. */
function takeFromRouter(
  draft: Draft,
  tenant: string,
  { address, network, virtualMachine }: FloatingIpSpec,
): string | undefined {
  const vm = draft.get('virtualMachine', virtualMachine)
  for (const router of vm ? routersOfVm(draft, vm) : []) {
    const { meta, spec, status } = router
    if ((meta.tenant ?? '') !== tenant || spec.exit?.network !== network) continue

    const entries = status.floatingAddresses.filter((one) => one.virtualMachine === virtualMachine)
    if (entries.length !== 1 || entries[0]!.address !== address) continue

    removeRouterEntries(draft, router, virtualMachine)
    return address
  }

  return undefined
}

function allocate(
  draft: Draft,
  tenant: string,
  { address: requested, network: name }: FloatingIpSpec,
): string {
  const found = draft.get('network', name)
  const network = requireFound(
    found && mayUseNetwork(tenant, found) ? found : undefined,
    'network',
    name,
  )
  if (network.meta.deletionRequestedAt !== undefined) refuseStillDeleting('network', name)

  if (network.spec.kind === 'Geneve') {
    refusePrecondition(
      `network "${name}" is an overlay network; a floating IP needs a VLAN or flat network`,
    )
  }

  if (!externalSubnet(network)) {
    refusePrecondition(`network "${name}" has no IPv4 subnet with a gateway`)
  }

  return takePublicAddress(draft, name, draft.state.plugged.of(name).addresses, requested)
}

/** With two floating IPs in one network, the source of the VM's traffic would be undefined. */
function checkTarget(draft: Draft, { meta, spec: { network, virtualMachine } }: FloatingIp): void {
  if (virtualMachine === '') return

  const vm = findVm(draft.state, virtualMachine)
  if (vm.meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', virtualMachine)

  if (vm.meta.tenant !== meta.tenant) {
    refusePrecondition(
      `VM "${virtualMachine}" and floating IP "${meta.name}" have different owners`,
      "use a floating IP of the VM's tenant",
    )
  }

  const entry = routersOfVm(draft, vm)
    .flatMap(({ spec, status }) => (spec.exit?.network === network ? status.floatingAddresses : []))
    .find((one) => one.virtualMachine === virtualMachine)

  const other = entry?.address ?? draft.state.plugged.of(network).floatingIps.get(virtualMachine)
  if (other !== undefined) {
    refuseOccupied(
      `VM "${virtualMachine}" already has the floating IP ${other}`,
      entry ? 'remove it from the router, or reserve that address for the VM' : 'unassign it first',
    )
  }
}

function checkInterface(state: StateView, { spec }: FloatingIp): void {
  const { internalNetwork, virtualMachine } = spec
  if (virtualMachine === '' || internalNetwork === undefined) return

  const networks = findVm(state, virtualMachine).spec.interfaces.map(({ network }) => network)
  if (networks.includes(internalNetwork)) return

  refusePrecondition(
    `VM "${virtualMachine}" has no interface in network "${internalNetwork}"`,
    `its networks: ${networks.join(', ') || 'none'}`,
  )
}
