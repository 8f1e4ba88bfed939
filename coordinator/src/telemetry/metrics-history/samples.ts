/**
 * Selects the metrics of nodes, pools, volumes and VMs that are kept for weeks, for
 * troubleshooting. `recent-metrics.ts` has all of the last day's.
 */
import type { HardwareReadings, MachineReading, ObjectMeta } from '@keelson/shared/model'
import { poolId, type StateView } from '../../state/index.ts'
import { type MetricsSample, roundMetricValue } from './file-format.ts'

/** Scalar node metrics, by their location in the report. */
const KEPT = {
  load: ['oneMinute', 'fiveMinutes', 'fifteenMinutes', 'cpuBusySeconds'],
  memory: ['totalBytes', 'availableBytes', 'swapFreeBytes'],
} as const

/** Metrics of node components; the first field identifies the component. */
const KEPT_OF_PARTS = {
  links: ['name', 'carrierChanges', 'receivedBytes', 'sentBytes'],
  disks: [
    'uid',
    'temperatureCelsius',
    'wearUsedPercent',
    'mediaErrors',
    'reallocatedSectors',
    'pendingSectors',
    'crcErrors',
  ],
  memoryModules: ['id', 'correctableErrors', 'uncorrectableErrors'],
} as const

/** Temperatures and power; fan speeds and voltages fluctuate constantly and are of little use. */
const SENSOR_UNITS: ReadonlySet<string> = new Set(['degrees C', 'Watts'])

/** As many of a kind as the reading log has. */
const MOST_PARTS = 64

/** Interns the few distinct lists of metric names that pools, volumes and VMs have. */
const NAME_LISTS = new Map<string, readonly string[]>()

/** What a thing is called among metrics. */
export const metricsSubjectKey = (noun: string, { uid }: ObjectMeta): string => `${noun}/${uid}`

/** All current samples of the cluster; an offline node has no metrics and no sample. */
export function* collectSamples(
  { nodeIndex, nodes, pools, virtualMachines, volumes }: StateView,
  metricsOf: (node: string) => HardwareReadings | undefined,
): Generator<MetricsSample> {
  const used = new Map<string, MachineReading>()
  for (const name of nodes.sortedIds()) {
    const metrics = metricsOf(name)
    const node = nodes.get(name)
    if (node && metrics) yield sampleOfNode(node.meta, metrics)

    for (const vm of metrics?.machines?.machines ?? []) used.set(vm.uid, vm)
  }

  for (const id of pools.sortedIds()) {
    const pool = pools.get(id)
    if (!pool || pool.status.totalBytes === 0) continue

    const { freeBytes, totalBytes } = pool.status
    const promisedBytes = nodeIndex.candidate(poolId(pool.spec.node, pool.meta.name))?.promisedBytes
    yield sample('pool', pool.meta, { freeBytes, promisedBytes, totalBytes })
  }

  for (const name of volumes.sortedIds()) {
    const volume = volumes.get(name)
    if (!volume) continue

    const { actualSizeBytes, replicas } = volume.status

    // Replicas hold the same: one that is being filled has less.
    const allocatedBytes = Math.max(0, ...replicas.map((replica) => replica.allocatedBytes))
    yield sample('volume', volume.meta, { actualSizeBytes, allocatedBytes })
  }

  for (const name of virtualMachines.sortedIds()) {
    const vm = virtualMachines.get(name)
    if (!vm) continue

    const { phase, reserved } = vm.status
    const reading = used.get(vm.meta.uid)
    yield sample('vm', vm.meta, {
      running: phase === 'Running' ? 1 : 0,
      'reserved.cpuMillis': reserved?.cpuMillis,
      'reserved.memoryBytes': reserved?.memoryBytes,
      ...(reading && useOf(reading)),
    })
  }
}

/** A VM's usage. Two digits are enough: the values change constantly, and there are many. */
function useOf({ guestMemoryBytes, rates }: MachineReading): Record<string, number | undefined> {
  const rough = (value: number | undefined) => value && Number(value.toPrecision(2))
  return {
    'used.cpuMillis': rough(rates && Math.round(rates.cpus * 1_000)),
    'used.memoryBytes': rough(guestMemoryBytes),
    'disks.readBytesPerSecond': rough(rates?.diskReadBytesPerSecond),
    'disks.writtenBytesPerSecond': rough(rates?.diskWrittenBytesPerSecond),
    'networks.receivedBytesPerSecond': rough(rates?.receivedBytesPerSecond),
    'networks.sentBytesPerSecond': rough(rates?.sentBytesPerSecond),
  }
}

function sample(
  noun: string,
  meta: ObjectMeta,
  values: Readonly<Record<string, number | undefined>>,
): MetricsSample {
  const [names, numbers]: [string[], number[]] = [[], []]
  for (const name in values) {
    if (values[name] === undefined) continue

    names.push(name)
    numbers.push(roundMetricValue(values[name]))
  }

  // Hundreds of thousands are kept, and an array that has grown holds memory for many more
  // elements.
  const key = names.join()
  if (!NAME_LISTS.has(key)) NAME_LISTS.set(key, names)
  return {
    of: metricsSubjectKey(noun, meta),
    names: NAME_LISTS.get(key)!,
    numbers: numbers.slice(),
  }
}

function sampleOfNode(meta: ObjectMeta, metrics: HardwareReadings): MetricsSample {
  const names: string[] = []
  const numbers: number[] = []

  const keep = (where: string, from: object, fields: readonly string[]) => {
    for (const field of fields) {
      const value = (from as Readonly<Record<string, unknown>>)[field]
      if (typeof value !== 'number') continue

      names.push(`${where}.${field}`)
      numbers.push(roundMetricValue(value))
    }
  }

  for (const [field, fields] of Object.entries(KEPT)) {
    keep(field, metrics[field as keyof typeof KEPT] ?? {}, fields)
  }

  for (const [list, [key, ...fields]] of Object.entries(KEPT_OF_PARTS)) {
    for (const part of metrics[list as keyof typeof KEPT_OF_PARTS].slice(0, MOST_PARTS)) {
      keep(`${list}[${(part as unknown as Readonly<Record<string, string>>)[key]}]`, part, fields)
    }
  }

  for (const sensor of metrics.bmc?.sensors ?? []) {
    if (SENSOR_UNITS.has(sensor.unit)) keep(`bmc.sensors[${sensor.name}]`, sensor, ['value'])
  }

  return { of: metricsSubjectKey('node', meta), names, numbers }
}
