/** Chooses the pools of simulated replica moves as real ones do: beside the VM's other volumes. */
import type { PlacedVolume } from '../fleet/index.ts'
import { createPoolFinder } from './pool-finder.ts'
import type { WhatIfSimulation } from './simulation.ts'

/** Finds pools for new replicas. The caller must report every change of a pool to `changed`. */
export interface ReplicaTargets {
  /** The pool for a new replica, given the nodes of the other replicas; -1 if none. */
  find(volume: PlacedVolume, replicaNodes: readonly number[]): number
  changed(pool: number): void
}

/** Creates the finder for one step of a simulation. */
export function createReplicaTargets({ closed, fleet, rules }: WhatIfSimulation): ReplicaTargets {
  const finder = createPoolFinder(fleet)
  const vmOfVolume = new Map<string, string>()
  for (const { name, volumes } of fleet.vms.values()) {
    if (volumes.length < 2) continue

    for (const volume of volumes) vmOfVolume.set(volume, name)
  }

  function companionNodes(volume: string): number[] {
    const vm = vmOfVolume.get(volume)
    if (vm === undefined || rules.vm(vm).locality !== 'Required') return []

    return fleet.vms
      .get(vm)!
      .volumes.flatMap((name) => (name === volume ? [] : (fleet.volumes.get(name)?.pools ?? [])))
      .map((pool) => fleet.poolNode[pool]!)
      .filter((node) => closed[node] !== 1)
  }

  return {
    changed: finder.changed,
    find(volume, replicaNodes) {
      const constraints = rules.replicaConstraints(volume.name)
      const beside = finder.findOn(companionNodes(volume.name), volume, constraints, replicaNodes)
      return beside >= 0 ? beside : finder.find(volume, constraints, replicaNodes)
    },
  }
}
