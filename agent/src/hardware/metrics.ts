/** Samples the node's metrics from the kernel, cheaply enough to send with a heartbeat. */
import type {
  Gap,
  HardwareReadings,
  LinkReading,
  LoadReading,
  MemoryReading,
  NumaReading,
} from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { linkNames } from './nics/index.ts'
import { colonLines, compact, type SysReader, sizeBytes, uint } from './sysfs/index.ts'
import { numaMemory, numaNodeIds, readClockState, readHugePages } from './system/index.ts'

/** Reads the metrics that the kernel provides without delay. */
export function sampleNodeMetrics(
  reader: SysReader,
  clock: Clock,
  node: string,
): Omit<HardwareReadings, 'disks' | 'memoryModules' | 'bmc'> {
  const gaps: Gap[] = []
  const gap = (path: string, file: string) => gaps.push({ path, reason: reader.problem(file) })
  const memory = readMemory(reader)
  if (memory.totalBytes === undefined) gap('memory', '/proc/meminfo')

  const load = readLoad(reader)
  if (load === undefined) gap('load', '/proc/loadavg')

  const uptime = /^\d+(\.\d+)?/.exec(reader.text('/proc/uptime') ?? '')?.[0]
  if (uptime === undefined) gap('uptimeSeconds', '/proc/uptime')

  const { synchronized, lastSyncAt, problem } = readClockState(reader)
  if (problem !== undefined) gaps.push({ path: 'clock.synchronized', reason: problem })

  gaps.push({ path: 'clock.offsetUs', reason: 'available only through a system call' })
  return compact({
    node,
    collectedAt: clock.now(),
    memory,
    load,
    uptimeSeconds: uptime === undefined ? undefined : Number(uptime),
    clock: compact({ synchronized, lastSyncAt }),
    numa: numaNodeIds(reader).map((id) => readNuma(reader, id)),
    links: linkNames(reader).flatMap((name) => readLink(reader, name) ?? []),
    gaps,
  })
}

function readMemory(reader: SysReader): MemoryReading {
  const meminfo = colonLines(reader.text('/proc/meminfo'))
  return compact({
    totalBytes: sizeBytes(meminfo.get('MemTotal')),
    freeBytes: sizeBytes(meminfo.get('MemFree')),
    availableBytes: sizeBytes(meminfo.get('MemAvailable')),
    swapTotalBytes: sizeBytes(meminfo.get('SwapTotal')),
    swapFreeBytes: sizeBytes(meminfo.get('SwapFree')),
  })
}

function readLoad(reader: SysReader): LoadReading | undefined {
  const match = /^([\d.]+) ([\d.]+) ([\d.]+) /.exec(reader.text('/proc/loadavg') ?? '')
  if (!match) return undefined

  const [oneMinute, fiveMinutes, fifteenMinutes] = match.slice(1).map(Number)
  return compact({
    oneMinute: oneMinute!,
    fiveMinutes: fiveMinutes!,
    fifteenMinutes: fifteenMinutes!,
    cpuBusySeconds: cpuBusySeconds(reader.text('/proc/stat') ?? ''),
  })
}

/** The unit of /proc/stat, whatever the kernel's timer frequency. */
const TICKS_PER_SECOND = 100

/** The busy time of the average CPU, from the text of /proc/stat. */
export function cpuBusySeconds(stat: string): number | undefined {
  const ticks = /^cpu +([\d ]+)$/m.exec(stat)?.[1]?.split(' ').map(Number)
  const cpus = stat.match(/^cpu\d+ /gm)?.length
  if (!ticks || !cpus) return undefined

  // User time includes the time of guests. A CPU that waits for I/O is idle.
  const [user = 0, nice = 0, system = 0, _idle, _ioWait, irq = 0, softIrq = 0] = ticks
  return Math.round((user + nice + system + irq + softIrq) / cpus) / TICKS_PER_SECOND
}

function readNuma(reader: SysReader, id: number): NumaReading {
  const path = `/sys/devices/system/node/node${id}/hugepages`
  return compact({
    id,
    freeBytes: numaMemory(reader, id, 'MemFree'),
    hugePages: readHugePages(reader, path, 'free_hugepages').map(({ pageBytes, count }) => ({
      pageBytes,
      free: count,
    })),
  })
}

function readLink(reader: SysReader, name: string): LinkReading | undefined {
  const read = (file: string) => uint(reader.text(`/sys/class/net/${name}/${file}`))
  const carrierChanges = read('carrier_changes')
  if (carrierChanges === undefined) return undefined

  const receivedBytes = read('statistics/rx_bytes')
  return compact({ name, carrierChanges, receivedBytes, sentBytes: read('statistics/tx_bytes') })
}
