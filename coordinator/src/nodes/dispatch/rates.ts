/** Computes counter rates from two consecutive metrics reports of a node. Pure. */
import type {
  HardwareReadings,
  MachineReading,
  MachineReadings,
  PortReading,
  PortReadings,
} from '@keelson/shared/model'

/** Agents report port counters once a minute; they expire after two missed reports. */
const PORTS_KEPT_MS = 150_000

/** The newer metrics, with rates and with earlier values that still apply. */
export function mergeMetricsWithRates(
  before: HardwareReadings | undefined,
  now: HardwareReadings,
): HardwareReadings {
  const { machines, ports, ...node } = now
  const kept = before?.ports
  const isKept = kept !== undefined && now.collectedAt - kept.collectedAt < PORTS_KEPT_MS
  return {
    ...node,
    ...(machines && { machines: vmsWithRates(before?.machines, machines) }),
    ...(ports && { ports: portsWithRates(before?.ports, ports) }),
    ...(!ports && isKept && { ports: kept }),
  }
}

function vmsWithRates(
  before: MachineReadings | undefined,
  { collectedAt, machines, ...rest }: MachineReadings,
): MachineReadings {
  // Sampling is no more frequent than reporting, so the same sample may arrive twice.
  if (before?.collectedAt === collectedAt) return before

  const earlier = new Map(before?.machines.map((one) => [one.uid, one]))
  const all = machines.map(({ rates: _, ...one }): MachineReading => {
    const perSecond = rater(earlier.get(one.uid), one, before?.collectedAt, collectedAt)
    const rates = perSecond && {
      cpus: perSecond('cpuSeconds'),
      diskReadBytesPerSecond: perSecond('diskReadBytes'),
      diskWrittenBytesPerSecond: perSecond('diskWrittenBytes'),
      diskReadsPerSecond: perSecond('diskReads'),
      diskWritesPerSecond: perSecond('diskWrites'),
      receivedBytesPerSecond: perSecond('receivedBytes'),
      sentBytesPerSecond: perSecond('sentBytes'),
    }

    return { ...one, ...(rates && { rates }) }
  })

  return { collectedAt, machines: all, ...rest }
}

function portsWithRates(
  before: PortReadings | undefined,
  { collectedAt, ports }: PortReadings,
): PortReadings {
  const earlier = new Map(before?.ports.map((one) => [one.id, one]))
  const all = ports.map(({ rates: _, ...one }): PortReading => {
    const perSecond = rater(earlier.get(one.id), one, before?.collectedAt, collectedAt)
    const rates = perSecond && {
      receivedBytesPerSecond: perSecond('receivedBytes'),
      sentBytesPerSecond: perSecond('sentBytes'),
    }

    return { ...one, ...(rates && { rates }) }
  })

  return { collectedAt, ports: all }
}

/** How much counters grew in a second; undefined where nothing is known to compare with. */
function rater<Counters extends object>(
  before: Counters | undefined,
  now: Counters,
  from: number | undefined,
  to: number,
): ((counter: keyof Counters) => number) | undefined {
  if (before === undefined || from === undefined || to <= from) return undefined

  const seconds = (to - from) / 1_000

  // A counter that was reset gives a rate of zero for one interval.
  return (counter) => Math.max(0, Number(now[counter]) - Number(before[counter])) / seconds
}
