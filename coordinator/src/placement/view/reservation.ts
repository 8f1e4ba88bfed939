/** Computes the resources that a node reserves for a VM, including hypervisor overhead. */
import type { ComputeDemand, HostReservation } from '@keelson/shared/model'
import type { Amount, Fleet } from '../fleet/index.ts'
import { CPU, MEMORY } from '../fleet/index.ts'
import { deviceColumn, hugepageColumn } from './node-facts.ts'

const MIB = 2 ** 20

/** The memory of KubeVirt's processes and the I/O thread, which is the same for every VM. */
const FIXED_OVERHEAD_BYTES = (25 + 100 + 25 + 40 + 50 + 8) * MIB

/** The memory that the hypervisor needs in addition to the guest's, by KubeVirt's formula. */
export function overheadBytes(compute: ComputeDemand): number {
  const { architecture, confidentialMode, cpuPolicy, devices, headless, memoryBytes } = compute
  const usesSev = confidentialMode !== undefined && confidentialMode !== 'TDX'
  const pageTableBytes = Math.ceil(memoryBytes / 512)
  const videoMemoryBytes = headless ? 0 : 32 * MIB
  const passthroughBytes = devices.length > 0 ? 1024 * MIB : 0

  return (
    pageTableBytes +
    FIXED_OVERHEAD_BYTES +
    compute.vcpus * 8 * MIB +
    videoMemoryBytes +
    passthroughBytes +
    (cpuPolicy === 'Dedicated' ? 100 * MIB : 0) +
    (usesSev ? 256 * MIB : 0) +
    (compute.tpm ? 53 * MIB : 0) +
    (architecture === 'arm64' ? 128 * MIB : 0)
  )
}

/** The number of logical CPUs that are pinned to the VM. */
export function dedicatedCpus({ cpuPolicy, isolateEmulatorThread, vcpus }: ComputeDemand): number {
  return cpuPolicy === 'Dedicated' ? vcpus + (isolateEmulatorThread ? 1 : 0) : 0
}

/** The VM's CPU reservation in millicores. Shared vCPUs are divided by the overcommit ratio. */
export function cpuMillis(compute: ComputeDemand, overcommitPercent: number): number {
  const dedicated = dedicatedCpus(compute)
  if (dedicated > 0) return dedicated * 1000

  // 100,000 is 1,000 millicores per vCPU, times 100 because the ratio is a percentage.
  return Math.ceil((compute.vcpus * 100_000) / overcommitPercent)
}

/** A VM's reservation on any node. NUMA cells and PCI addresses are assigned later, per node. */
export function reservationFor(compute: ComputeDemand, overcommitPercent: number): HostReservation {
  const usesHugepages = compute.hugepageSizeBytes > 0
  const overhead = overheadBytes(compute)
  return {
    cpuMillis: cpuMillis(compute, overcommitPercent),
    memoryBytes: overhead + (usesHugepages ? 0 : compute.memoryBytes),
    overheadBytes: overhead,
    hugepageBytes: usesHugepages ? compute.memoryBytes : 0,
    hugepageSizeBytes: compute.hugepageSizeBytes,
    numaNodes: [],
    devices: compute.devices.flatMap(({ count }, demandIndex) =>
      Array.from({ length: count }, () => ({ demandIndex, pciAddress: '' })),
    ),
  }
}

/**
 * Converts a VM's reservation to a list of amounts, each with the index (column) of its resource in
 * the scheduler's model. `missing` names the requested resources that no node has.
 */
export function reservationByColumn(
  fleet: Pick<Fleet, 'columnRow'>,
  compute: ComputeDemand,
  reserved: HostReservation,
): { readonly amounts: Amount[]; readonly missing: readonly string[] } {
  const amounts: Amount[] = [
    { column: MEMORY, amount: reserved.memoryBytes },
    { column: CPU, amount: reserved.cpuMillis },
  ]

  const missing: string[] = []

  const add = (name: string, amount: number) => {
    const column = fleet.columnRow(name)
    if (column < 0) missing.push(name)
    else amounts.push({ column, amount })
  }

  if (reserved.hugepageBytes > 0) {
    // An unsupported page size is reported as missing: no column is named plain "hugepages".
    add(hugepageColumn(reserved.hugepageSizeBytes) ?? 'hugepages', reserved.hugepageBytes)
  }

  const deviceCounts = new Map<string, number>()
  for (const demand of compute.devices) {
    const name = deviceColumn(demand)
    deviceCounts.set(name, (deviceCounts.get(name) ?? 0) + demand.count)
  }

  for (const [name, count] of deviceCounts) add(name, count)
  return { amounts, missing }
}
