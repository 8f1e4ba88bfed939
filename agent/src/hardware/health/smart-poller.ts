/**
 * Polls SMART data, one disk at a time. New disks are polled at once, so verdicts exist soon after
 * startup, then every ten minutes. This spreads the queries and limits the effect of a hung disk.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import { type DiskEvidence, HEALTH_LIMITS, hiddenDiskUid } from '@keelson/shared/hardware'
import type { ControllerDisk, DiskFacts, DiskReading, PhysicalDisk } from '@keelson/shared/model'
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import type { CounterHistory } from '../counter-history.ts'
import { compact, type SysReader } from '../sysfs/index.ts'
import {
  type ControllerDevice,
  type ControllerScan,
  isNumbered,
  scanRaidControllers,
} from './raid-scan.ts'
import { querySmart, type SmartReport } from './smart.ts'
import { ERROR_SOURCES, type ErrorCount } from './smart-metrics.ts'

/** The latest SMART result of each disk. */
export interface SmartPoller {
  /** Asks the disks that are due; `disks` are all that the kernel shows. */
  ask(disks: DiskFacts, signal?: AbortSignal): Promise<void>
  /** Whether every disk was asked once. */
  isComplete(): boolean
  /** Disks that only their controllers show. */
  controllerDisks(): readonly ControllerDisk[]
  /** Why disks behind controllers are not known. */
  problems(): readonly string[]
  readings(): readonly DiskReading[]
  /** Whether a disk has reported its health through any path. */
  tells(uid: string): boolean
  evidence(uid: string, states: readonly string[]): DiskEvidence
}

interface Asked {
  readonly dueAt: number
  readonly uid: string
  readonly answeredAt?: number
  readonly answer?: SmartReport
  readonly silence?: string
  readonly controllerDisk?: ControllerDisk
}

/** A disk to ask; `key` stays the same while it is there. */
interface Target {
  readonly key: string
  readonly path: string
  readonly uid?: string
  readonly controller?: ControllerDevice
}

const PERIOD_MS = 600_000
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

/** Transports whose disks report no health data. */
const SILENT: Readonly<Record<string, string>> = {
  VIRTIO: 'a virtual disk reports no health data',
  ISCSI: 'a remote volume reports no health data',
  FC: 'a remote volume reports no health data',
  NVME_FABRIC: 'a remote volume reports no health data',
  PMEM: 'smartctl does not know persistent memory',
  MMC: 'smartctl does not know memory cards',
  RAID: 'a RAID volume reports no health data; see its member disks',
}

/** Creates the poller for a node's disks. */
export function createSmartPoller(options: {
  readonly reader: SysReader
  readonly clock: Clock
  readonly history: CounterHistory
  readonly runner: CommandRunner
}): SmartPoller {
  const { reader, clock, history, runner } = options
  const steady = createSteadyClock(clock)
  const asked = new Map<string, Asked>()
  let behind: ControllerScan = { devices: [], problems: [] }

  /** Uids of disks that the kernel shows, by all that they may be known by. */
  let shown: ReadonlyMap<string, string> = new Map()
  let scanDueAt = 0
  let isComplete = false

  async function scan(signal?: AbortSignal): Promise<void> {
    if (steady.now() < scanDueAt) return

    scanDueAt = steady.now() + PERIOD_MS
    const found = await scanRaidControllers(reader, runner, signal)

    // Where disks are asked for by number, one that fell silent may have failed, or was pulled: it
    // is there until it was silent for long.
    const silent = behind.devices.filter((device) => {
      const { path, type } = device
      const isListed = found.devices.some((one) => one.path === path && one.type === type)
      const { answeredAt = 0 } = asked.get(targetBehind(device).key) ?? {}
      return !isListed && isNumbered(device) && clock.now() - answeredAt < DAY_MS
    })

    behind = { devices: [...found.devices, ...silent], problems: found.problems }
  }

  /**
   * Health results by disk UID, deduplicated: some disks that the kernel exposes are also queried
   * through their controller, which may be the only path that works.
   */
  function told(): ReadonlyMap<string, Asked> {
    const answers = new Map<string, Asked>()
    for (const one of asked.values()) {
      const uid = shown.get(one.uid) ?? one.uid
      const known = answers.get(uid)
      if (known === undefined || (known.answer === undefined && one.answer !== undefined)) {
        answers.set(uid, one)
      }
    }

    return answers
  }

  async function askOne(target: Target, signal?: AbortSignal): Promise<void> {
    const { controller, key, path } = target
    const before = asked.get(key)
    const result = await querySmart(
      runner,
      { path, ...(controller && { type: controller.type }) },
      signal,
    )

    const dueAt = steady.now() + PERIOD_MS
    const uid = target.uid ?? before?.uid ?? `path:${path}/${controller?.type}`
    if (result.kind === 'asleep') {
      const silence = before?.answer
        ? undefined
        : 'the disk is in standby and is not woken for a health check'

      asked.set(key, compact({ ...before, uid, dueAt, silence }))
    } else if (result.kind === 'silence') {
      // What it said last still counts: a disk that fails may fall silent before it is gone.
      asked.set(key, compact({ ...before, uid, dueAt, silence: result.reason }))
    } else {
      const { answer } = result
      const controllerDisk = controller && describe(controller, answer)
      const own = controllerDisk?.uid ?? uid
      asked.set(key, compact({ uid: own, dueAt, answeredAt: clock.now(), answer, controllerDisk }))
      remember(history, own, answer)
    }
  }

  return {
    async ask(facts, signal) {
      await scan(signal)
      shown = new Map(facts.disks.flatMap(namesOf))

      const targets = [...facts.disks.flatMap(targetOf), ...behind.devices.map(targetBehind)]
      const keys = new Set(targets.map(({ key }) => key))
      for (const key of asked.keys()) {
        if (!keys.has(key)) asked.delete(key)
      }

      for (const target of targets.filter(({ key }) => !asked.has(key))) {
        await askOne(target, signal)
      }

      isComplete = true

      const due = targets.toSorted((a, b) => dueOf(a) - dueOf(b))[0]
      if (due !== undefined && dueOf(due) <= steady.now()) await askOne(due, signal)

      await history.save()
    },
    isComplete: () => isComplete,
    controllerDisks: () =>
      [...told().values()].flatMap(({ controllerDisk, uid }) =>
        controllerDisk === undefined || shown.has(uid) ? [] : [controllerDisk],
      ),
    problems: () => behind.problems,
    readings: () =>
      [...told()].flatMap(([uid, { answer, answeredAt }]) =>
        answer === undefined || answeredAt === undefined
          ? []
          : [{ uid, collectedAt: answeredAt, ...answer.reading }],
      ),
    tells: (uid) => told().get(uid)?.answer !== undefined,
    evidence(uid, states) {
      const known = told().get(uid)
      const noted = known?.uid ?? uid
      const { predictsFailure, reading, spareLimitPercent, warnings } = known?.answer ?? {}
      return compact({
        states,
        silence: known ? known.silence : 'not queried yet',
        reading,
        predictsFailure,
        spareLimitPercent,
        warnings,
        grown: grownWithinDay(history, noted),
        wasHot: history.seenWithin(`disk ${noted} hot`, HOUR_MS),
      })
    },
  }

  function dueOf({ key }: Target): number {
    return asked.get(key)?.dueAt ?? 0
  }
}

/** Why a disk is not polled at all. */
export function whyNoSmartData({ transport }: PhysicalDisk): string | undefined {
  return SILENT[transport ?? '']
}

function targetOf(disk: PhysicalDisk): readonly Target[] {
  const { kernelName, uid } = disk
  if (whyNoSmartData(disk) !== undefined) return []

  // The key includes the name, so a disk that reappears under another name is queried again.
  return [{ key: `${uid} ${kernelName}`, uid, path: `/dev/${kernelName}` }]
}

/** What a disk is known by, where the kernel shows it and where its controller does. */
function namesOf({ model, serial, uid }: PhysicalDisk): readonly (readonly [string, string])[] {
  return [uid, hiddenDiskUid(model, serial) ?? uid].map((name) => [name, uid])
}

function targetBehind(controller: ControllerDevice): Target {
  return { key: `${controller.path} ${controller.type}`, path: controller.path, controller }
}

function remember(history: CounterHistory, uid: string, answer: SmartReport): void {
  for (const count of answer.errorCounts) history.note(nameOf(uid, count), count.count)
  const { isBeyondTemperature, reading, warmestCelsius = Number.POSITIVE_INFINITY } = answer
  const limit = Math.min(warmestCelsius, HEALTH_LIMITS.diskWarnCelsius)
  if (isBeyondTemperature || (reading.temperatureCelsius ?? 0) >= limit) {
    history.mark(`disk ${uid} hot`)
  }
}

function nameOf(uid: string, { counter, source }: Pick<ErrorCount, 'counter' | 'source'>): string {
  return `disk ${uid} ${counter} of ${source}`
}

/** What a counter grew by where it grew most. */
function grownWithinDay(history: CounterHistory, uid: string): DiskEvidence['grown'] {
  const grown = (counter: ErrorCount['counter']) => {
    // The first name is that of agents that knew one place for each counter.
    const names = ERROR_SOURCES.map((source) => nameOf(uid, { counter, source }))
    const all = [`disk ${uid} ${counter}`, ...names]
    return Math.max(...all.map((name) => history.grownWithin(name, DAY_MS)))
  }

  return {
    mediaErrors: grown('mediaErrors'),
    reallocatedSectors: grown('reallocatedSectors'),
    crcErrors: grown('crcErrors'),
  }
}

function describe(
  { controller, path, type }: ControllerDevice,
  { identity }: SmartReport,
): ControllerDisk {
  const place = `path:${controller ?? path}/${type}`
  const uid = hiddenDiskUid(identity.model, identity.serial) ?? place
  return compact({ uid, controller, device: type, ...identity })
}
