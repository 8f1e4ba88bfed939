/** Tells the creator of a VM that a drain of its node would have to restart it. */
import { needsLocalReplica, type VirtualMachine, type Volume } from '@keelson/shared/model'
import { demandOfVm, fleetView, staticVmRules } from '../../../placement/index.ts'
import {
  type Draft,
  engineOf,
  hasLocalAccess,
  isReplicated,
  replicationProfileOf,
} from '../../../state/index.ts'
import { isRunByAgent } from './agent-engine.ts'
import { whyNotLiveMigratable, whyNotMigratableTo } from './migratability.ts'

/** Placement rules that exclude a node only temporarily. */
const TEMPORARY_RULES: ReadonlySet<string> = new Set([
  'node-online',
  'node-schedulable',
  'agent-version',
])

/**
 * The warning for a new VM that could not live-migrate to any node, even with free capacity.
 * Undefined if it could, if no engine runs it, or if its eviction policy asks for a restart anyway.
 */
export function migrationWarning(draft: Draft, vm: VirtualMachine): string | undefined {
  const { state } = draft
  const isLibvirt = isRunByAgent(state, vm)
  const hasEngine = isLibvirt || engineOf(state, vm) === 'KubeVirt'
  if (!hasEngine || vm.spec.evictionPolicy === 'Restart') return undefined

  const volumes = vm.status.disks.flatMap(({ volume }) => draft.get('volume', volume) ?? [])
  const reason =
    (state.nodes.size === 1 ? 'the cluster has one node' : undefined) ??
    whyNotLiveMigratable(state, vm)?.message ??
    whyTiedToNode(vm, volumes, isLibvirt) ??
    whyNoTarget(draft, vm, volumes, isLibvirt)

  return reason && `VM "${vm.meta.name}" cannot live-migrate to any other node: ${reason}`
}

/** Why the VM's CPU settings or volumes rule out a live migration; undefined if they do not. */
function whyTiedToNode(
  { spec: { compute } }: VirtualMachine,
  volumes: readonly Volume[],
  isLibvirt: boolean,
): string | undefined {
  // A libvirt guest is bound to the CPUs and NUMA nodes that Keelson has reserved on its node.
  // KubeVirt does its own pinning.
  if (isLibvirt && compute.cpuPolicy === 'Dedicated') return 'it has pinned CPUs'
  if (isLibvirt && compute.numaPolicy !== 'Any') return 'it is bound to NUMA nodes'

  const unreplicated = volumes.find((volume) => !isReplicated(volume))
  return unreplicated && `volume "${unreplicated.meta.name}" is not replicated`
}

/**
 * Why no other node could receive the VM by live migration, ignoring free capacity and whether a
 * node is offline or cordoned. Returns undefined as soon as one suitable node is found.
 */
function whyNoTarget(
  { state }: Draft,
  vm: VirtualMachine,
  volumes: readonly Volume[],
  isLibvirt: boolean,
): string | undefined {
  const { spec, status } = vm
  const view = fleetView(state)
  const rules = staticVmRules(view, demandOfVm(vm), isLibvirt).filter(
    ({ name }) => !TEMPORARY_RULES.has(name),
  )

  // Without DRBD quorum, or with required locality, the VM cannot run as a diskless client.
  const alwaysNeedsLocalReplicas =
    spec.volumeLocality === 'Required' ||
    replicationProfileOf(state.nodes.get(status.node))?.quorum === false

  const hasAllReplicas = (name: string): boolean =>
    volumes.every((volume) =>
      volume.status.replicas.some(({ node, role }) => node === name && role === 'Diskful'),
    )

  // A libvirt VM takes replicas with local access along, to a node that has storage.
  const hasLocalVolume = volumes.some((volume) => hasLocalAccess(state, volume))
  const takesReplicas = (name: string): boolean =>
    isLibvirt && state.nodeIndex.poolsOn(name).size > 0

  const candidates = spec.rules.nodes.length > 0 ? spec.rules.nodes : state.nodes.sortedIds()
  let firstObstacle: string | undefined

  for (const name of candidates) {
    if (name === status.node) continue

    const cannotRunDiskless = alwaysNeedsLocalReplicas || needsLocalReplica(state.nodes.get(name))
    const needsReplicas = hasLocalVolume ? !takesReplicas(name) : cannotRunDiskless
    if (needsReplicas && !hasAllReplicas(name)) continue

    const breaksRule = rules.some(({ check }) => check(view.fleet.nodeRow(name)) !== null)
    if (breaksRule) continue

    const reason = isLibvirt ? whyNotMigratableTo(state, vm, name) : undefined
    if (reason === undefined) return undefined

    firstObstacle ??= `on ${name}, ${reason}`
  }

  return (
    firstObstacle ?? 'no other node meets its placement rules and reaches its volumes and networks'
  )
}
