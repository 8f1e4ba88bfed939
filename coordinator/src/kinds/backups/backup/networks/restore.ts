/**
 * Recreates what a restored VM was connected to. Existing objects win over saved ones. Routers,
 * security groups and load balancers affect other VMs too, so they come back only in a recovery:
 * if the backup was imported, or the VM's network is gone.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  checkLabels,
  checkScopedName,
  type FloatingIpSpec,
  type NetworkSpec,
  type RouterSpec,
} from '@keelson/shared/model'
import { reachingNodes } from '../../../../placement/index.ts'
import type { Draft, StateView } from '../../../../state/index.ts'
import type { CommandOf, Decision, Stamp } from '../../../common/command.ts'
import { derivedUid, includeDecision } from '../../../common/compose.ts'
import { newMeta } from '../../../common/lookup.ts'
import { refusePrecondition } from '../../../common/refuse.ts'
import {
  decideCreateFloatingIp,
  decideUpdateFloatingIp,
} from '../../../networks/floating-ip/floating-ip.ts'
import { admitFloatingIpSpec } from '../../../networks/floating-ip/resource.ts'
import { decideCreateBalancer } from '../../../networks/load-balancer/balancer.ts'
import { admitLoadBalancerSpec } from '../../../networks/load-balancer/resource.ts'
import { admitNetworkSpec } from '../../../networks/network/admit.ts'
import { decideCreateNetwork } from '../../../networks/network/network.ts'
import { mayUseNetwork } from '../../../networks/network/records.ts'
import {
  isInRoutedRange,
  networksWithPrefixFrom,
  routedPrefixOf,
  routedRangesOf,
} from '../../../networks/network/routed-ranges.ts'
import { admitRouterSpec } from '../../../networks/router/resource.ts'
import { decideCreateRouter, decideUpdateRouter } from '../../../networks/router/router.ts'
import { admitSecurityGroupSpec } from '../../../networks/security-group/resource.ts'
import type { BackupRecord } from '../../backup-job/records.ts'
import type { SavedObject, SavedVm } from './save.ts'

/** A restore that is being decided. */
export interface RestoreContext {
  readonly draft: Draft
  readonly command: CommandOf<'RestoreBackup'>
  readonly backup: BackupRecord
  readonly tenant: string
  /** Collects what the user should know about the result. */
  readonly notes: Set<string>
}

/** Leaves space in the transaction for the rest of the restore. */
const MAX_WRITES = 100

/** Creates the VM's missing networks and security groups. Returns whether this is a recovery. */
export function restoreNetworks(context: RestoreContext, vm: SavedVm): boolean {
  const { backup, command, draft, notes } = context
  let isRecovery = backup.uploads.length === 0
  for (const { network: name } of vm.spec.interfaces) {
    if (draft.get('network', name)) continue

    const saved = vm.networks.find((one) => one.name === name)
    if (!saved && !command.isTenant && reachingNodes(draft.state, name).length > 0) continue

    if (!saved || !canCreateNetwork(context, saved)) {
      refusePrecondition(
        `cannot restore VM "${vm.name}": network "${name}" does not exist`,
        'an administrator must create it first, because it is external or has another owner',
        'or restore single disks with --disk',
      )
    }

    includeDecision(draft, (state) => createNetwork(state, context, saved))
    notes.add(`creates network "${name}"`)
    isRecovery = true
  }

  for (const group of vm.securityGroups) {
    if (draft.get('securityGroup', group.name)) continue

    const subject = `security group "${group.name}"`
    notes.add(isRecovery ? `creates ${subject}` : `${subject} was deleted and is not restored`)
    if (!isRecovery) continue

    // Written directly, because the rules of two groups can name each other.
    const { labels, name, stamp } = creationOf(context, 'security-group', group)
    draft.put('securityGroup', name, {
      meta: newMeta(name, labels, stamp, group),
      spec: admitSecurityGroupSpec(group.spec),
      status: { machineCount: 0 },
    })
  }

  return isRecovery
}

/**
 * Restores routers and load balancers, and the floating IP and routes of a VM that replaces its
 * source.
 */
export function restoreRouting(
  context: RestoreContext,
  vm: SavedVm,
  isRecovery: boolean,
  replacement: string | undefined,
): void {
  const { draft } = context
  for (const router of vm.routers.filter((one) => mayChange(context, one))) {
    if (isRecovery && !draft.get('router', router.name)) restoreRouter(context, vm, router)

    const { floatingAddresses = [] } = router.spec.exit ?? {}
    const floating = floatingAddresses.find(({ virtualMachine }) => virtualMachine === vm.name)
    if (floating && replacement) {
      restoreFloatingIp(context, router.name, replacement, floating.address)
    }

    const routes = router.spec.routes?.filter(({ virtualMachine }) => virtualMachine === vm.name)
    if (replacement) {
      for (const { destination } of routes ?? []) {
        restoreRoute(context, router.name, replacement, destination)
      }
    }
  }

  if (replacement) {
    for (const ip of vm.floatingIps ?? []) restoreReservedIp(context, ip, replacement, isRecovery)
  }

  for (const balancer of isRecovery ? vm.loadBalancers : []) {
    if (draft.get('loadBalancer', balancer.name)) continue

    attempt(context, `load balancer "${balancer.name}"`, (state) =>
      decideCreateBalancer(state, {
        type: 'CreateLoadBalancer',
        ...creationOf(context, 'load-balancer', balancer),
        spec: admitLoadBalancerSpec(balancer.spec),
      }),
    )
  }
}

function mayChange({ command, tenant }: RestoreContext, saved: SavedObject<unknown>): boolean {
  return !command.isTenant || saved.tenant === tenant
}

/** VLAN and flat networks depend on the cabling of a site. */
function canCreateNetwork(context: RestoreContext, saved: SavedObject<NetworkSpec>): boolean {
  return saved.spec.kind === 'Geneve' && mayChange(context, saved)
}

function creationOf(
  { draft: { stamp } }: RestoreContext,
  noun: string,
  { labels, name, tenant }: SavedObject<unknown>,
): Omit<SavedObject<unknown>, 'spec'> & { readonly stamp: Stamp } {
  return {
    stamp: { ...stamp, uid: derivedUid(stamp.uid, `${noun}/${name}`) },
    name: checkScopedName(noun, name),
    labels: checkLabels(labels),
    tenant,
  }
}

function createNetwork(
  state: StateView,
  context: RestoreContext,
  saved: SavedObject<NetworkSpec>,
): Decision {
  return decideCreateNetwork(state, {
    type: 'CreateNetwork',
    ...creationOf(context, 'network', saved),
    spec: admitNetworkSpec({ ...withAvailablePrefix(state, context, saved), vni: 0 }),
  })
}

/** A routed prefix may belong to another network by now, or to another site. */
function withAvailablePrefix(
  state: StateView,
  { notes }: RestoreContext,
  { name, spec, tenant }: SavedObject<NetworkSpec>,
): NetworkSpec {
  const { ipv6From, slaac: _, ...others } = spec
  const prefix = routedPrefixOf(spec)
  if (ipv6From === undefined || prefix === undefined) return spec

  const subnets = spec.subnets.filter(({ cidr }) => cidr !== prefix)
  const source = state.table('network').get(ipv6From)
  if (!source || !mayUseNetwork(tenant, source) || routedRangesOf(source.spec, 6).length === 0) {
    notes.add(`network "${name}" gets no IPv6 prefix, because "${ipv6From}" does not provide one`)
    return { ...others, subnets }
  }

  const isTaken = networksWithPrefixFrom(state, ipv6From).some(
    (one) => routedPrefixOf(one.spec) === prefix,
  )
  if (!isTaken && isInRoutedRange(source.spec, prefix)) return spec

  notes.add(`${prefix} is not available, so network "${name}" gets another prefix`)
  return { ...spec, subnets }
}

/** Creates something that the VM can boot without. A refusal becomes a note. */
function attempt(
  { command, draft, notes }: RestoreContext,
  subject: string,
  decide: (state: StateView) => Decision,
  verb = 'creates',
): void {
  try {
    if (draft.decision({ name: '' }).writes.length > MAX_WRITES) {
      refusePrecondition('the restore creates too many objects')
    }

    includeDecision(draft, decide)
    notes.add(`${verb} ${subject}`)
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    // The cause can name the objects of other tenants.
    notes.add(`${subject} is not restored${command.isTenant ? '' : `: ${error.message}`}`)
  }
}

function restoreRouter(
  context: RestoreContext,
  vm: SavedVm,
  router: SavedObject<RouterSpec>,
): void {
  const { command, draft, notes } = context
  const { exit, networks, peers = [] } = router.spec
  const exists = (network: string): boolean => draft.get('network', network) !== undefined
  for (const saved of vm.networks) {
    if (networks.includes(saved.name) && !exists(saved.name) && canCreateNetwork(context, saved)) {
      attempt(context, `network "${saved.name}"`, (state) => createNetwork(state, context, saved))
    }
  }

  const subject = `router "${router.name}"`
  const hasExit = exit !== undefined && exists(exit.network)
  if (exit && !hasExit) {
    notes.add(`${subject} gets no NAT gateway, because network "${exit.network}" does not exist`)
  }

  if (peers.length > 0) notes.add(`the peerings of ${subject} are not restored`)

  const keepSources = !command.isTenant && exit?.keepSources === true
  attempt(context, subject, (state) =>
    decideCreateRouter(state, {
      type: 'CreateRouter',
      ...creationOf(context, 'router', router),
      spec: admitRouterSpec({
        networks: networks.filter(exists),
        ...(hasExit && { exit: { ...exit, keepSources, floatingAddresses: [] } }),
      }),
    }),
  )
}

function restoreFloatingIp(
  context: RestoreContext,
  name: string,
  virtualMachine: string,
  address: string,
): void {
  attempt(context, `floating IP ${address}`, (state) => {
    const { meta, spec } = state.table('router').get(name) ?? {}
    if (!spec?.exit || (context.command.isTenant && meta?.tenant !== context.tenant)) {
      refusePrecondition(`router "${name}" has no NAT gateway`)
    }

    const floatingAddresses = [...spec.exit.floatingAddresses, { virtualMachine, address }]
    return decideUpdateRouter(state, {
      type: 'UpdateRouter',
      stamp: context.draft.stamp,
      name,
      spec: admitRouterSpec({ ...spec, exit: { ...spec.exit, floatingAddresses } }),
      expectedResourceVersion: 0,
    })
  })
}

function restoreRoute(
  context: RestoreContext,
  name: string,
  virtualMachine: string,
  destination: string,
): void {
  attempt(context, `the route to ${destination}`, (state) => {
    const { meta, spec } = state.table('router').get(name) ?? {}
    if (!spec || (context.command.isTenant && meta?.tenant !== context.tenant)) {
      refusePrecondition(`router "${name}" does not exist`)
    }

    const routes = [...(spec.routes ?? []), { destination, virtualMachine }]
    return decideUpdateRouter(state, {
      type: 'UpdateRouter',
      stamp: context.draft.stamp,
      name,
      spec: admitRouterSpec({ ...spec, routes }),
      expectedResourceVersion: 0,
    })
  })
}

/** Never takes an address from another VM, and reserves a released one only in a recovery. */
function restoreReservedIp(
  context: RestoreContext,
  saved: SavedObject<FloatingIpSpec>,
  virtualMachine: string,
  isRecovery: boolean,
): void {
  const assign = (state: StateView): Decision => {
    const existing = state.table('floatingIp').get(saved.name)
    if (!existing && isRecovery) {
      return decideCreateFloatingIp(state, {
        type: 'CreateFloatingIp',
        ...creationOf(context, 'floating-ip', saved),
        spec: admitFloatingIpSpec({ ...saved.spec, virtualMachine }),
      })
    }

    if (existing?.status.address !== saved.spec.address) refusePrecondition('it was released')
    if (existing.spec.virtualMachine !== '') refusePrecondition('it is assigned to another VM')

    // Without its saved network, the address could lead to another interface of the VM.
    const { internalNetwork } = saved.spec
    return decideUpdateFloatingIp(state, {
      type: 'UpdateFloatingIp',
      stamp: context.draft.stamp,
      name: saved.name,
      spec: { ...existing.spec, virtualMachine, ...(internalNetwork && { internalNetwork }) },
      expectedResourceVersion: 0,
    })
  }

  attempt(context, `floating IP ${saved.spec.address}`, assign, 'assigns')
}
