/** Fits a VM onto the NUMA cells of a node. */

import { type ComputeDemand, formatSize, type NumaReservation } from '@keelson/shared/model'
import { cpuMillis, dedicatedCpus, type FleetView, overheadBytes } from '../view/index.ts'
import type { PlacedAffinitySubject } from './affinity.ts'
import { assignmentsOn, freeCpus } from './assignments.ts'

/** The free resources of a NUMA cell. */
interface FreeCell {
  readonly id: number
  /** Logical CPUs that are not dedicated to a VM. */
  readonly cpuIds: readonly number[]
  /** Memory, or hugepages of the size asked for. */
  readonly memoryBytes: number
  /** Whether the VM already uses this cell. */
  readonly isOwn: boolean
}

/** The VM's reservation in each chosen cell, or the reason why the VM does not fit. */
export type NumaFit = { readonly cells: readonly NumaReservation[] } | { readonly reason: string }

/**
 * Fits a VM with the NUMA policy Single or Spread to a node's cells (NUMA nodes). Accounts for all
 * VMs in the state except `vmName` itself, and for `others`, which are not in the state yet.
 */
export function fitNuma(
  view: FleetView,
  node: number,
  compute: ComputeDemand,
  overcommitPercent: number,
  vmName: string,
  others: readonly PlacedAffinitySubject[] = [],
): NumaFit {
  const cells = freeCells(view, node, compute.hugepageSizeBytes, vmName, others)
  if (cells.length === 0) return { reason: "the node's NUMA topology is not known" }

  // With hugepages, only guest memory counts, because the hypervisor's overhead uses normal pages.
  const usesHugepages = compute.hugepageSizeBytes > 0
  const memoryBytes = compute.memoryBytes + (usesHugepages ? 0 : overheadBytes(compute))

  const pinsCpus = dedicatedCpus(compute) > 0
  const cpus = Math.ceil(cpuMillis(compute, overcommitPercent) / 1000)
  if (compute.numaPolicy === 'Single') {
    const fit = chooseCells(cells, 1, memoryBytes, cpus, pinsCpus)
    return fit ?? { reason: whyNoCellFits(cells, memoryBytes, cpus) }
  }

  // Spread: use the fewest cells, at least two, that divide the vCPUs and any hugepages evenly.
  for (let cellCount = 2; cellCount <= cells.length; cellCount++) {
    const hugepageCount = usesHugepages ? memoryBytes / compute.hugepageSizeBytes : 0
    const dividesEvenly = compute.vcpus % cellCount === 0 && hugepageCount % cellCount === 0
    if (!dividesEvenly) continue

    const fit = chooseCells(
      cells,
      cellCount,
      Math.ceil(memoryBytes / cellCount),
      Math.ceil(cpus / cellCount),
      pinsCpus,
    )
    if (fit) return fit
  }

  if (cells.length < 2) return { reason: 'node has 1 NUMA node, but spreading needs at least 2' }
  return {
    reason: `${compute.vcpus} vCPUs and ${formatSize(memoryBytes)} cannot be split evenly over its ${cells.length} NUMA nodes`,
  }
}

/**
 * The CPUs and memory in each NUMA cell of a node that VMs other than `vmName` leave free. Memory
 * means hugepages of size `pageBytes`, or normal memory if that is 0. `others` are planned VMs that
 * are not in the state yet.
 */
function freeCells(
  view: FleetView,
  node: number,
  pageBytes: number,
  vmName: string,
  others: readonly PlacedAffinitySubject[],
): FreeCell[] {
  const assigned = assignmentsOn(view, node, vmName, others)
  const otherReservations = assigned.others
    .filter(({ hugepageSizeBytes }) => hugepageSizeBytes === pageBytes)
    .flatMap(({ numaNodes }) => numaNodes)

  return view.facts(node).cells.map(({ cpuIds, hugepages, id, memoryBytes }) => {
    const isInCell = ({ numaNode }: NumaReservation): boolean => numaNode === id
    const totalBytes = pageBytes > 0 ? (hugepages.get(pageBytes) ?? 0) : memoryBytes
    return {
      id,
      cpuIds: freeCpus(cpuIds, assigned),
      memoryBytes: otherReservations
        .filter(isInCell)
        .reduce((freeBytes, reservation) => freeBytes - reservation.memoryBytes, totalBytes),
      isOwn: assigned.own?.numaNodes.some(isInCell) ?? false,
    }
  })
}

/**
 * Chooses `cellCount` cells that each have the given memory and CPUs free. Prefers the VM's current
 * cells, then the fullest, so that empty cells remain available for large VMs.
 */
function chooseCells(
  cells: readonly FreeCell[],
  cellCount: number,
  memoryBytes: number,
  cpus: number,
  pinsCpus: boolean,
): NumaFit | undefined {
  const chosen = cells
    .filter((cell) => cell.memoryBytes >= memoryBytes && cell.cpuIds.length >= cpus)
    .sort(
      (a, b) => Number(b.isOwn) - Number(a.isOwn) || a.memoryBytes - b.memoryBytes || a.id - b.id,
    )
    .slice(0, cellCount)
    .sort((a, b) => a.id - b.id)
  if (chosen.length < cellCount) return undefined
  return {
    cells: chosen.map(({ cpuIds, id }) => ({
      numaNode: id,
      cpuIds: pinsCpus ? cpuIds.slice(0, cpus) : [],
      memoryBytes,
    })),
  }
}

/** Explains why no single NUMA node fits the VM: too little memory, too few CPUs, or never both. */
function whyNoCellFits(cells: readonly FreeCell[], memoryBytes: number, cpus: number): string {
  const maxFreeBytes = Math.max(...cells.map((cell) => cell.memoryBytes))
  const maxFreeCpus = Math.max(...cells.map(({ cpuIds }) => cpuIds.length))
  if (maxFreeBytes < memoryBytes) {
    return `needs ${formatSize(memoryBytes)} on one NUMA node, at most ${formatSize(Math.max(0, maxFreeBytes))} is free`
  }

  if (maxFreeCpus < cpus) {
    return `needs ${cpus} CPUs on one NUMA node, at most ${maxFreeCpus} are free`
  }

  return `no NUMA node has both ${cpus} CPUs and ${formatSize(memoryBytes)}`
}
