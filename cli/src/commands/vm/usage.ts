/** Fetches the current resource usage of VMs, from their nodes or the metrics history. */
import {
  type MachineReading,
  ResourceServiceService,
  type VirtualMachine,
} from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import type { Client } from '../../client/index.ts'
import { fetchCurrentMetrics } from '../node/current-metrics.ts'

/** A VM's usage; unknown values are absent. */
export interface CurrentVmUsage {
  /** CPU usage, in CPUs. */
  readonly cpus?: number | undefined
  /** Memory in use within it, in bytes. */
  readonly memoryBytes?: number | undefined
  readonly diskReadBytesPerSecond?: number | undefined
  readonly diskWrittenBytesPerSecond?: number | undefined
  readonly receivedBytesPerSecond?: number | undefined
  readonly sentBytesPerSecond?: number | undefined
}

/** The latest values of these metrics are a VM's usage. */
const HISTORY: Readonly<Record<keyof CurrentVmUsage, readonly [name: string, unit: number]>> = {
  cpus: ['used.cpuMillis', 1 / 1_000],
  memoryBytes: ['used.memoryBytes', 1],
  diskReadBytesPerSecond: ['disks.readBytesPerSecond', 1],
  diskWrittenBytesPerSecond: ['disks.writtenBytesPerSecond', 1],
  receivedBytesPerSecond: ['networks.receivedBytesPerSecond', 1],
  sentBytesPerSecond: ['networks.sentBytesPerSecond', 1],
}

/** Older values say nothing about now. */
const NOW_SECONDS = 180

/** Usage by VM name, omitting VMs without data. */
export async function fetchVmUsage(
  client: Client,
  vms: readonly VirtualMachine[],
): Promise<ReadonlyMap<string, CurrentVmUsage>> {
  try {
    return await tellByNodes(client, vms)
  } catch (error) {
    // Tenants cannot read nodes, but can read the metrics history of their VMs.
    if (!isCode(error, 'PERMISSION_DENIED')) throw error
    return tellByHistory(client, vms)
  }
}

async function tellByNodes(client: Client, vms: readonly VirtualMachine[]) {
  const nodes = new Set(vms.flatMap(({ status }) => status?.node || []))
  const metrics = [...(await fetchCurrentMetrics(client, [...nodes])).values()]
  const told = metrics.flatMap((node) => node.machines?.machines ?? [])
  const byUid = new Map(told.map((one) => [one.uid, one]))
  return new Map(
    vms.flatMap(({ meta }) => {
      const reading = byUid.get(meta?.uid ?? '')
      return reading ? [[meta!.name, readUse(reading)]] : []
    }),
  )
}

function readUse({ guestMemoryBytes, rates }: MachineReading): CurrentVmUsage {
  const memoryBytes = guestMemoryBytes === undefined ? undefined : Number(guestMemoryBytes)
  return { ...rates, memoryBytes }
}

async function tellByHistory(client: Client, vms: readonly VirtualMachine[]) {
  const found = new Map<string, CurrentVmUsage>()
  for (const { meta } of vms) {
    const name = meta?.name ?? ''
    const query = { kind: 'vm', name, nameFilter: '', periodSeconds: NOW_SECONDS }
    const { series } = await client.call(ResourceServiceService.getResourceReadings, query)
    const last = new Map(series.map((one) => [one.name, one.points.at(-1)?.value]))
    const known = Object.entries(HISTORY).flatMap(([field, [reading, unit]]) => {
      const value = last.get(reading)
      return value === undefined ? [] : [[field, value * unit]]
    })
    if (known.length > 0) found.set(name, Object.fromEntries(known))
  }

  return found
}
