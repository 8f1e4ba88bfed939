/**
 * Refuses requests that would make a node's desired state too large for one message. A new VM is
 * checked on its own node only; `dispatch/size-limit.ts` handles what outgrows the margin.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, sameData, type VirtualMachine } from '@keelson/shared/model'
import { createTrialState, type StateView, type Write } from '../../state/index.ts'
import { itemBytes, STORAGE_ITEM_BYTES } from '../common/item-size.ts'
import { networkItem } from '../networks/network/desired-items.ts'
import { mayUseNetwork } from '../networks/network/records.ts'
import { routedNetworks } from '../networks/network/routed-networks.ts'
import { nodesNeeding, routerItem } from '../networks/network/routing.ts'
import { securityGroupItems } from '../networks/network/security-groups.ts'
import { requireSeedFits, seedBytes, vmsSentTo } from '../vms/cloud-init/index.ts'

/** A message holds 4 MiB. */
const MAX_NODE_BYTES = 3.5 * 2 ** 20
/** One tenant's networks, security groups and routers leave space for other tenants. */
const MAX_TENANT_BYTES = 2 ** 20
/** Estimates, so that a request does not have to build every VM and port item of a node. */
const BYTES = { vm: 700, device: 500, port: 380 } as const

/** Bytes in the desired state of a node. */
interface Load {
  total: number
  readonly byTenant: Map<string, number>
}

/** RESOURCE_EXHAUSTED or FAILED_PRECONDITION if the writes overload a node. */
export function checkDesiredStateSize(state: StateView, writes: readonly Write[]): void {
  const vms = writes.flatMap(({ kind, value }) => (kind === 'virtualMachine' && value) || [])
  const networking = writes.filter((write) => changesNetworking(state, write))
  const nodes = new Set(vms.flatMap((vm) => checkVm(state, vm)))
  for (const write of writes) checkStorage(state, write)
  if (nodes.size === 0 && networking.length === 0) return

  const trial = createTrialState(state)
  trial.apply(writes, state.revision + 1)

  for (const name of networking.flatMap((write) => affectedNetworks(trial, write))) {
    for (const node of nodesNeeding(trial, { kind: 'network', name })) nodes.add(node)
  }

  for (const node of nodes) checkGrowth(state, node, loadOf(trial, node))
}

function checkGrowth(state: StateView, node: string, after: Load): void {
  if (after.total > MAX_NODE_BYTES && after.total > loadOf(state, node).total) refuseNode()

  for (const [tenant, bytes] of after.byTenant) {
    if (bytes > MAX_TENANT_BYTES && bytes > (loadOf(state, node).byTenant.get(tenant) ?? 0)) {
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `the tenant's networks, security groups and load balancers would take ${formatSize(bytes)} on one node; the limit is ${formatSize(MAX_TENANT_BYTES)}`,
        { reason: 'over-quota', details: ['use fewer rules, wider CIDRs or narrower selectors'] },
      )
    }
  }
}

function refuseNode(): never {
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `the request would take the desired state of a node above ${formatSize(MAX_NODE_BYTES)}`,
    {
      details: [
        'use another node, or remove user data, security group rules, volumes or snapshots',
      ],
    },
  )
}

/** Checks what can be checked without a trial, and returns the nodes that need one. */
function checkVm(state: StateView, vm: VirtualMachine): readonly string[] {
  const before = state.virtualMachines.get(vm.meta.name)
  return [vm.status.node, vm.status.targetNode].filter((node) => {
    const had =
      before?.status.node === node || before?.status.targetNode === node ? before : undefined
    if (node === '') return false
    if (had && sameData([had.spec, had.meta.labels], [vm.spec, vm.meta.labels])) return false
    if (seedBytes(vm.spec) > (had ? seedBytes(had.spec) : 0)) requireSeedFits(state, node, vm)
    if (vm.status.interfaces.some(({ portKey }) => portKey !== undefined)) return true

    const growth = vmBytes(vm) - (had ? vmBytes(had) : 0)
    if (growth > 0 && loadOf(state, node).total + growth > MAX_NODE_BYTES) refuseNode()
    return false
  })
}

function checkStorage(state: StateView, { id, kind, value }: Write): void {
  if (kind !== 'volume' && kind !== 'snapshot') return
  if (value?.meta.tenant === undefined || state.table(kind).has(id)) return

  // Less than this fits in the margin, whatever else the node has.
  const marginBytes = 256 * 1024
  for (const { node } of value.status.replicas) {
    if (storageBytes(state, node) > marginBytes && loadOf(state, node).total > MAX_NODE_BYTES) {
      refuseNode()
    }
  }
}

function changesNetworking(state: StateView, { id, kind, value }: Write): boolean {
  const isNetworking =
    kind === 'network' || kind === 'router' || kind === 'loadBalancer' || kind === 'securityGroup'

  return isNetworking && value !== undefined && value.spec !== state.table(kind).get(id)?.spec
}

function affectedNetworks(state: StateView, { id, kind, value }: Write): readonly string[] {
  if (kind === 'network') return [id]

  if (kind === 'securityGroup') {
    return [...state.table('network').values()].flatMap((network) =>
      mayUseNetwork(value?.meta.tenant ?? '', network) ? network.meta.name : [],
    )
  }

  const router = kind === 'loadBalancer' ? value!.spec.router : id

  // All networks of a router are on the same nodes.
  return state.table('router').get(router)?.spec.networks.slice(0, 1) ?? []
}

function vmBytes({ spec }: VirtualMachine): number {
  return BYTES.vm + (spec.disks.length + spec.interfaces.length) * BYTES.device + seedBytes(spec)
}

function storageBytes({ nodeIndex }: StateView, node: string): number {
  const { replica, snapshot } = STORAGE_ITEM_BYTES
  return nodeIndex.volumesOn(node).size * replica + nodeIndex.snapshotsOn(node).size * snapshot
}

function loadOf(state: StateView, node: string): Load {
  const vms = vmsSentTo(state, node)
  const total = vms.reduce((sum, vm) => sum + vmBytes(vm), storageBytes(state, node))
  const load: Load = { total, byTenant: new Map() }

  function add(bytes: number, tenant?: string): void {
    load.total += bytes
    if (tenant !== undefined) load.byTenant.set(tenant, (load.byTenant.get(tenant) ?? 0) + bytes)
  }

  const routers = new Set<string>()
  for (const name of networksOn(state, node, vms)) {
    const network = state.table('network').get(name)
    if (!network) continue

    const { ports, router } = state.plugged.of(name)
    routers.add(router)
    add(ports.size * BYTES.port)
    add(itemBytes(networkItem(state, network, node)), network.meta.tenant)

    for (const item of securityGroupItems(state, network, node)) {
      const group = state.table('securityGroup').get(item.spec.name)
      add(itemBytes(item), group?.meta.tenant)
    }
  }

  for (const router of [...routers].flatMap((name) => state.table('router').get(name) ?? [])) {
    add(itemBytes(routerItem(state, router, node)), router.meta.tenant)
  }

  return load
}

function networksOn(
  state: StateView,
  node: string,
  vms: readonly VirtualMachine[],
): ReadonlySet<string> {
  const direct = new Set(vms.flatMap(({ spec }) => spec.interfaces.map(({ network }) => network)))
  const all = new Set([...direct].flatMap((name) => routedNetworks(state, name)))
  for (const { spec, status } of state.table('router').values()) {
    if (status.exitNode === node) {
      for (const name of spec.networks) all.add(name)
    }
  }

  return all
}
