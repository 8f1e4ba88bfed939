/** Fits a VM onto the NUMA cells of a node. */

import { type ComputeDemand, formatSize, type NumaReservation } from '@keelson/shared/model'
import { cpuMillis, dedicatedCpus, type FleetView, overheadBytes } from '../view/index.ts'
import type { PlacedAffinitySubject } from './affinity.ts'
import { assignmentsOn, freeCpus } from './assignments.ts'

/** What a NUMA node has left. */
interface FreeCell {
  readonly id: number
  /** Logical CPUs that are not dedicated to a VM. */
  readonly cpuIds: readonly number[]
  /** Memory, or hugepages of the size asked for. */
  readonly memoryBytes: number
  /** The VM is on it already. */
  readonly isOwn: boolean
}

/** The cells it would lie on, or why there are none. */
export type NumaFit = { readonly cells: readonly NumaReservation[] } | { readonly reason: string }

/**
 * Fits a VM with the policies Single or Spread to the cells of a node, beside all VMs of the state
 * but `except`, and beside `others` that the state does not have yet.
 */
export function fitNuma(
  view: FleetView,
  node: number,
  compute: ComputeDemand,
  overcommitPercent: number,
  except: string,
  others: readonly PlacedAffinitySubject[] = [],
): NumaFit {
  const cells = freeCells(view, node, compute.hugepageSizeBytes, except, others)
  if (cells.length === 0) return { reason: "the node's NUMA topology is not known" }

  const memoryBytes =
    compute.memoryBytes + (compute.hugepageSizeBytes > 0 ? 0 : overheadBytes(compute))

  const dedicated = dedicatedCpus(compute)
  const cpus = Math.ceil(cpuMillis(compute, overcommitPercent) / 1000)
  if (compute.numaPolicy === 'Single') {
    return (
      fitParts(cells, 1, memoryBytes, cpus, dedicated > 0) ?? {
        reason: misfit(cells, memoryBytes, cpus),
      }
    )
  }

  for (let parts = 2; parts <= cells.length; parts++) {
    const pages = compute.hugepageSizeBytes > 0 ? memoryBytes / compute.hugepageSizeBytes : 0
    if (compute.vcpus % parts !== 0 || pages % parts !== 0) continue

    const fit = fitParts(
      cells,
      parts,
      Math.ceil(memoryBytes / parts),
      Math.ceil(cpus / parts),
      dedicated > 0,
    )
    if (fit) return fit
  }

  if (cells.length < 2) return { reason: 'node has 1 NUMA node, but spreading needs at least 2' }
  return {
    reason: `${compute.vcpus} vCPUs and ${formatSize(memoryBytes)} cannot be split evenly over its ${cells.length} NUMA nodes`,
  }
}

function freeCells(
  view: FleetView,
  node: number,
  pageBytes: number,
  except: string,
  others: readonly PlacedAffinitySubject[],
): FreeCell[] {
  const assigned = assignmentsOn(view, node, except, others)
  const taken = assigned.others
    .filter(({ hugepageSizeBytes }) => hugepageSizeBytes === pageBytes)
    .flatMap(({ numaNodes }) => numaNodes)

  return view.facts(node).cells.map(({ cpuIds, hugepages, id, memoryBytes }) => {
    const isHere = ({ numaNode }: NumaReservation): boolean => numaNode === id
    const all = pageBytes > 0 ? (hugepages.get(pageBytes) ?? 0) : memoryBytes
    return {
      id,
      cpuIds: freeCpus(cpuIds, assigned),
      memoryBytes: taken.filter(isHere).reduce((free, cell) => free - cell.memoryBytes, all),
      isOwn: assigned.own?.numaNodes.some(isHere) ?? false,
    }
  })
}

/** Its current cells, or else the fullest that take a part each, so that empty ones stay whole. */
function fitParts(
  cells: readonly FreeCell[],
  parts: number,
  memoryBytes: number,
  cpus: number,
  dedicated: boolean,
): NumaFit | undefined {
  const fitting = cells
    .filter((cell) => cell.memoryBytes >= memoryBytes && cell.cpuIds.length >= cpus)
    .sort(
      (a, b) => Number(b.isOwn) - Number(a.isOwn) || a.memoryBytes - b.memoryBytes || a.id - b.id,
    )
    .slice(0, parts)
    .sort((a, b) => a.id - b.id)
  if (fitting.length < parts) return undefined
  return {
    cells: fitting.map(({ cpuIds, id }) => ({
      numaNode: id,
      cpuIds: dedicated ? cpuIds.slice(0, cpus) : [],
      memoryBytes,
    })),
  }
}

function misfit(cells: readonly FreeCell[], memoryBytes: number, cpus: number): string {
  const memory = Math.max(...cells.map((cell) => cell.memoryBytes))
  const most = Math.max(...cells.map(({ cpuIds }) => cpuIds.length))
  if (memory < memoryBytes) {
    return `needs ${formatSize(memoryBytes)} on one NUMA node, at most ${formatSize(Math.max(0, memory))} is free`
  }

  if (most < cpus) return `needs ${cpus} CPUs on one NUMA node, at most ${most} are free`
  return `no NUMA node has both ${cpus} CPUs and ${formatSize(memoryBytes)}`
}
