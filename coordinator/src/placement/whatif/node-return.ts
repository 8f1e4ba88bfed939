/** Simulates the return of a failed node: the workloads that its failure displaced move back. */
import { KeelsonError } from '@keelson/shared/errors'
import { MEMORY, type PlacedVm } from '../fleet/index.ts'
import { evaluateVolumeSurvival } from '../guarantee/index.ts'
import { findAffectedWorkloads, simulateHealing } from './heal.ts'
import {
  addMove,
  createStepEffects,
  restoreNodeCapacity,
  type StepEffects,
  switchClusterModel,
  type WhatIfSimulation,
} from './simulation.ts'

/** FAILED_PRECONDITION if the node has not failed. */
export function simulateNodeReturn(play: WhatIfSimulation, node: string, notes: StepEffects): void {
  if (play.world.rules.gone?.[play.world.fleet.nodeRow(node)] === 1) {
    switchClusterModel(play, play.world.change({ type: 'ReturnNode', node }))
  }

  const host = play.fleet.nodeRow(node)
  if (play.down[host] !== 1 || play.removed[host] === 1) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not failed`)
  }

  restoreNodeCapacity(play, host)
  bringBack(play, notes)
  resume(play, notes)
  retryUnplaced(play, notes)
}

/** Where everything a failure moved was before, all of it is there again. */
function bringBack(play: WhatIfSimulation, notes: StepEffects): void {
  const { closed, down, fleet, vmsBefore, revoted, volumesBefore, world } = play
  for (const name of revoted) {
    if (world.rules.votes(name).tiebreakers.every((node) => down[node] !== 1)) revoted.delete(name)
  }

  for (const [name, before] of volumesBefore) {
    const now = fleet.volumes.get(name)
    if (!now || before.pools.some((pool) => closed[fleet.poolNode[pool]!] === 1)) continue

    fleet.putVolume(before)
    volumesBefore.delete(name)

    for (const [index, pool] of before.pools.entries()) {
      const from = now.pools[index]!
      if (from === pool) continue

      addMove(notes, {
        kind: 'Replica',
        subject: `volume/${name}`,
        fromNode: fleet.nodes[fleet.poolNode[from]!]!.name,
        fromPool: fleet.pools[from]!.name,
        toNode: fleet.nodes[fleet.poolNode[pool]!]!.name,
        toPool: fleet.pools[pool]!.name,
        reason: 'the replica is back; only what changed since has to be copied',
      })
    }
  }

  for (const [name, before] of vmsBefore) {
    const now = fleet.vms.get(name)
    const away =
      closed[before.node] === 1 || (before.failoverNode >= 0 && closed[before.failoverNode] === 1)
    if (!now || away) continue

    fleet.putVm(before)
    vmsBefore.delete(name)
    if (now.node !== before.node) migrateBack(play, now, before, notes)
  }
}

function migrateBack(
  { fleet }: WhatIfSimulation,
  now: PlacedVm,
  before: PlacedVm,
  notes: StepEffects,
): void {
  const { name: toNode } = fleet.nodes[before.node]!
  addMove(notes, {
    kind: 'Migrate',
    subject: `vm/${now.name}`,
    fromNode: fleet.nodes[now.node]!.name,
    toNode,
    copiedBytes: vmMemoryBytes(now),
    reason: `${toNode} is back`,
  })
}

/** Bytes that are copied when a VM migrates. */
export function vmMemoryBytes({ amounts }: PlacedVm): number {
  return amounts.reduce((sum, { amount, column }) => (column === MEMORY ? sum + amount : sum), 0)
}

/** Resumes VMs that stopped only because their node or a volume was unavailable. */
function resume(play: WhatIfSimulation, notes: StepEffects): void {
  const { down, fleet, rules, stopped } = play
  for (const name of [...stopped]) {
    const vm = fleet.vms.get(name)
    if (!vm || down[vm.node] === 1) continue

    const usable = vm.volumes.every((volume) => {
      const placed = fleet.volumes.get(volume)
      return !placed || evaluateVolumeSurvival(fleet, placed, rules.votes(volume), down).usable
    })
    if (!usable) continue

    stopped.delete(name)

    const { name: node } = fleet.nodes[vm.node]!
    notes.impacts.push({
      subject: `vm/${name}`,
      kind: 'Restarts',
      reason: `it restarts on ${node}`,
    })
  }
}

/** Retries the workloads that did not fit, and reports only improvements. */
export function retryUnplaced(play: WhatIfSimulation, notes: StepEffects): void {
  const again = createStepEffects()
  const offset = notes.moves.length
  simulateHealing(play, findAffectedWorkloads(play, play.down), again)

  for (const impact of again.impacts) {
    if (impact.kind === 'Restarts' || impact.kind === 'RedundancyReduced') {
      notes.impacts.push(impact)
    }
  }

  for (const { number, ...move } of again.moves) {
    addMove(notes, { ...move, after: move.after.map((before) => before + offset) })
  }
}
