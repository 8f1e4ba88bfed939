/**
 * Converts a KubeVirt instance type to the CPU, memory and device requirements that Keelson's
 * scheduler uses.
 */
import { type ComputeDemand, CpuPolicy, type DeepPartial, NumaPolicy } from '@keelson/shared/api'
import { quantityOrZero } from '../../api-server/index.ts'

/** A type as KubeVirt's objects describe it, as far as it decides where a VM can live. */
export interface InstanceTypeSpec {
  readonly cpu: {
    readonly guest: number
    readonly model?: string
    readonly dedicatedCPUPlacement?: boolean
    readonly isolateEmulatorThread?: boolean
    readonly numa?: object
  }
  readonly memory: { readonly guest: string; readonly hugepages?: { readonly pageSize?: string } }
  readonly gpus?: readonly { readonly deviceName: string }[]
  readonly hostDevices?: readonly { readonly deviceName: string }[]
}

/** Memory is set aside in such units, or in whole pages. */
const MIB = 2 ** 20

/** What the coordinator has to find a place for. Every field is set, so that it can be compared. */
export function instanceTypeToDemand({
  cpu,
  gpus = [],
  hostDevices = [],
  memory,
}: InstanceTypeSpec) {
  const pageBytes = quantityOrZero(memory.hugepages?.pageSize)
  const unitBytes = Math.max(MIB, pageBytes)
  return {
    vcpus: cpu.guest,
    cpuPolicy: cpu.dedicatedCPUPlacement
      ? CpuPolicy.CPU_POLICY_DEDICATED
      : CpuPolicy.CPU_POLICY_SHARED,
    isolateEmulatorThread: cpu.isolateEmulatorThread === true,
    memoryBytes: BigInt(Math.ceil(quantityOrZero(memory.guest) / unitBytes) * unitBytes),
    hugepageSizeBytes: BigInt(pageBytes),
    // The guest sees the nodes that it lies on: on one alone, nothing of it is far away.
    numaPolicy: cpu.numa ? NumaPolicy.NUMA_POLICY_SINGLE : NumaPolicy.NUMA_POLICY_ANY,
    devices: countDevices([...gpus, ...hostDevices].map(({ deviceName }) => deviceName)),
    cpuModel: cpu.model || 'host-model',
  } satisfies DeepPartial<ComputeDemand>
}

/** Devices by their sorts. */
export function countDevices(resources: readonly string[]) {
  return [...new Set(resources)].map((resource) => ({
    resource,
    pciId: '',
    count: resources.filter((one) => one === resource).length,
  }))
}
