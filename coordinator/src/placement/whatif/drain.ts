/** Simulates draining a node: VMs migrate, and replicas are copied before they are removed. */
import { type Chooser, createChooser } from '../choose/index.ts'
import type { PlacedVm, PlacedVolume, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { describeVmNeeds, nodesWithData } from '../guarantee/index.ts'
import { reassignFailoverNodes, vmPlacementRequest } from './heal.ts'
import { vmMemoryBytes } from './node-return.ts'
import { createPoolFinder } from './pool-finder.ts'
import {
  addMove,
  addShortages,
  markNodeCordoned,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'

/** What could not leave. */
export interface DrainLeftovers {
  readonly vms: readonly PlacedVm[]
  readonly volumes: readonly PlacedVolume[]
}

/** Moves every workload that fits elsewhere, and reports the rest. */
export function simulateNodeDrain(
  play: WhatIfSimulation,
  node: number,
  notes: StepEffects,
): DrainLeftovers {
  const { fleet } = play
  markNodeCordoned(play, node)

  const chooser = createChooser(fleet)
  const vms = fleet.vms
    .byName((vm) => vm.node === node)
    .filter((vm) => vm.pinned || !migrate(play, chooser, vm, notes))

  const volumes = moveReplicas(play, node, notes)
  reassignFailoverNodes(play)
  return { vms, volumes }
}

/**
 * With a failover node if a guarantee requires one and there is capacity for both; otherwise
 * without.
 */
function migrate(
  play: WhatIfSimulation,
  chooser: Chooser,
  vm: PlacedVm,
  notes: StepEffects,
): boolean {
  const { fleet, rules } = play
  const bare = { ...vm, failoverNode: -1 }
  fleet.putVm(bare)

  const rule = rules.vm(vm.name)
  const alone = loneVolumes(play, vm)
  const request: VmRequest = {
    ...vmPlacementRequest(play, bare, rule.nodes),
    volumes: alone.map((volume) => requestOf(play, volume)),
    attached: vmPlacementRequest(play, withoutVolumes(bare, alone), rule.nodes).attached,
  }

  const choice =
    chooser.choose({
      ...request,
      failoverMode: rule.failoverMode === 'Replica' ? 'Any' : rule.failoverMode,
    }) ?? chooser.choose(request)
  if (!choice) {
    fleet.putVm(vm)
    return false
  }

  const after = alone.map((volume, index) => {
    const pool = choice.pools[index]![0]!
    fleet.putVolume({ ...volume, pools: [pool] })
    return addReplicaMove(
      play,
      volume,
      volume.pools[0]!,
      pool,
      'its VM requires a local replica',
      notes,
    )
  })

  fleet.putVm({ ...bare, node: choice.node, failoverNode: choice.failoverNode })

  const { name: toNode } = fleet.nodes[choice.node]!
  addMove(notes, {
    kind: 'Migrate',
    subject: `vm/${vm.name}`,
    fromNode: fleet.nodes[vm.node]!.name,
    toNode,
    copiedBytes: vmMemoryBytes(vm),
    reason: `${toNode} takes ${describeVmNeeds(fleet, vm)}`,
    after,
  })

  return true
}

/** Volumes that must move too: their only replica is on the node that their VM leaves. */
function loneVolumes(
  { fleet, rules }: WhatIfSimulation,
  { node, name, volumes }: PlacedVm,
): PlacedVolume[] {
  if (rules.vm(name).locality !== 'Required') return []
  return volumes
    .flatMap((volume) => fleet.volumes.get(volume) ?? [])
    .filter(({ pools }) => pools.length === 1 && fleet.poolNode[pools[0]!] === node)
}

function withoutVolumes(vm: PlacedVm, left: readonly PlacedVolume[]): PlacedVm {
  const names = new Set(left.map(({ name }) => name))
  return { ...vm, volumes: vm.volumes.filter((name) => !names.has(name)) }
}

function requestOf({ rules }: WhatIfSimulation, { name, sizeBytes }: PlacedVolume): VolumeRequest {
  const { pools, spread } = rules.room(name)
  return { name, sizeBytes, replicas: 1, pools, spread, preference: undefined }
}

function moveReplicas(play: WhatIfSimulation, node: number, notes: StepEffects): PlacedVolume[] {
  const { down, fleet, rules } = play
  const finder = createPoolFinder(fleet)
  const remaining: PlacedVolume[] = []
  let missingBytes = 0
  const isHere = (pool: number) => fleet.poolNode[pool] === node
  for (const volume of fleet.volumes.byName(({ pools }) => pools.some(isHere))) {
    const index = volume.pools.findIndex(isHere)
    const rule = rules.votes(volume.name)
    const from = volume.pools[index]!
    const others = volume.pools.filter((pool) => pool !== from).map((pool) => fleet.poolNode[pool]!)
    const readable = nodesWithData(fleet, volume, rule, down).length > 0
    const found =
      volume.pinned || !readable
        ? -1
        : finder.find(volume, rules.room(volume.name), others, rule.tiebreakers)
    if (found < 0) {
      remaining.push(volume)
      if (!volume.pinned) missingBytes += volume.sizeBytes
      continue
    }

    fleet.putVolume({ ...volume, pools: volume.pools.with(index, found) })
    finder.changed(found)
    addReplicaMove(play, volume, from, found, 'the least full pool its rules allow', notes)
  }

  if (missingBytes > 0) {
    addShortages(notes, [{ resource: 'storage_bytes', where: '', missing: missingBytes }])
  }

  return remaining
}

function addReplicaMove(
  { fleet }: WhatIfSimulation,
  { name, sizeBytes }: PlacedVolume,
  from: number,
  to: number,
  reason: string,
  notes: StepEffects,
): number {
  return addMove(notes, {
    kind: 'Replica',
    subject: `volume/${name}`,
    fromNode: fleet.nodes[fleet.poolNode[from]!]!.name,
    fromPool: fleet.pools[from]!.name,
    toNode: fleet.nodes[fleet.poolNode[to]!]!.name,
    toPool: fleet.pools[to]!.name,
    copiedBytes: sizeBytes,
    reason,
  })
}
