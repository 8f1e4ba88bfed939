/** Brings one machine to what it should be: looks, plans and carries out until nothing is left. */
import { isCode } from '@keelson/shared/errors'
import { type DesiredItem, sameData } from '@keelson/shared/model'
import { backoffMs } from '@keelson/shared/runtime'
import { describeError, type Fate, type MakingOptions } from '../reconcile/index.ts'
import type { Freezer } from './fs-freeze.ts'
import type { DomainHost } from './libvirt/index.ts'
import { type Arrivals, planMove } from './migration/index.ts'
import { type PerformOptions, performStep } from './perform.ts'
import { planMachine, planThaw } from './plan.ts'
import type { MachineStep, Situation } from './plan-context.ts'
import { planWatchdog } from './plan-fencing.ts'
import { findKernelBridges } from './ports.ts'
import { readBootId } from './records.ts'
import type { Rights } from './run-permission.ts'
import { volumesOf } from './spec.ts'
import { fateOf, KIND, plainFate, type Wish } from './status.ts'
import { readSizes } from './volumes.ts'

/** A machine that is wanted, or is to go. */
export interface Machine {
  item: DesiredItem
  wish: Wish
  /** Undefined until it was looked at: an agent that starts takes nothing back. */
  fate: Fate | undefined
  /** Something has happened to it since the last look. */
  hasNews: boolean
  /** When it is looked at again although nothing has happened, in epoch milliseconds. */
  nextAt: number
  failures: number
  /** When it last came from another host, in epoch milliseconds. */
  arrivedAt?: number | undefined
  /** libvirt has a domain with this uid that the agent did not define. */
  isForeign?: boolean
}

/** What is the same for all machines of a host. */
export type Places = Omit<DomainHost, 'kernelBridges'>

/** What machines are worked on with. */
export interface WorkerOptions extends PerformOptions, MakingOptions {
  readonly arrivals: Arrivals
  readonly freezer: Freezer
  readonly rights: Rights
  /** Whether a machine is still the one that is meant by its uid. */
  readonly isCurrent: (machine: Machine) => boolean
}

/** Longest time between two looks; libvirt tells of what happens in between. */
const LOOK_MS = 600_000
/** The same for a guest with an agent, which tells of no new address, and for one that waits. */
const ASK_MS = 120_000
/** A guest agent that has just come up knows no addresses yet. */
const ADDRESSES_MS = 5_000
/** A guest that has just arrived is asked nothing for so long: it has its pause to make up for. */
const SETTLE_MS = 1_000
/** Steps that one machine may need in one go, and how long it is left alone after more. */
const MOST_STEPS = 20
const REST_MS = 5_000
const RETRY = { initialMs: 1_000, maximumMs: 30_000 }
/** Steps after which it fares as before. */
const QUIET: ReadonlySet<MachineStep['type']> = new Set([
  'Define',
  'Depart',
  'Forget',
  'NoteEnd',
  'NoteStart',
  'Plug',
  'Resize',
  'AddMemory',
  'AddProcessors',
  'PlugCard',
  'Unplug',
  'UnplugCard',
  'SaveFirmware',
  'Thaw',
])

/** Works on a machine; what fails is told, and tried again after a growing pause. */
export async function workOn(
  machine: Machine,
  host: Places,
  options: WorkerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, log, rng } = options
  try {
    await bring(machine, host, options, signal)
    machine.failures = 0
  } catch (error) {
    if (signal.aborted) return
    machine.nextAt = clock.now() + backoffMs(++machine.failures, RETRY, rng)
    const message = describeError(error)
    const isNews = machine.fate?.message !== message
    const before = machine.fate ?? plainFate('Pending', 'Starting', '')
    // What cannot be looked at for a moment is there all the same.
    const phase = isCode(error, 'UNAVAILABLE') ? before.phase : 'Failed'
    tell(machine, { ...before, phase, message }, options)
    const fields = { kind: KIND, item: machine.item.uid, err: error }
    log[isNews ? 'warn' : 'debug'](fields, 'step failed')
  }
}

function tell(machine: Machine, fate: Fate, { isCurrent, onChange }: WorkerOptions): void {
  if (!isCurrent(machine) || sameData(machine.fate, fate)) return
  machine.fate = fate
  onChange()
}

async function bring(
  machine: Machine,
  places: Places,
  options: WorkerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, isCurrent, libvirt, log } = options
  for (let steps = 0; steps < MOST_STEPS && isCurrent(machine); steps++) {
    const { item, wish } = machine
    if (wish.refusal !== undefined) return
    machine.hasNews = false
    const situation = await lookAt(item.uid, wish, places, options, signal)
    const { notes, now, seen } = situation
    machine.isForeign = seen !== undefined && seen.mark === undefined
    const plan =
      planWatchdog(situation) ??
      planThaw(situation) ??
      planMove(situation) ??
      planMachine(situation)
    const { step } = plan
    const isAsked = !step && plan.state === 'Running' && seen?.hasAgent === true
    // One that is held still says nothing, and fares as before.
    if (isAsked && notes.isFrozen && situation.isHeld) {
      machine.nextAt = now + ASK_MS
      return
    }
    machine.arrivedAt = notes.arrival?.takenAt ?? machine.arrivedAt
    // That it has arrived is told before it is asked anything.
    const isUntold = notes.arrival !== undefined && machine.fate?.phase !== 'Ready'
    const isNew = isUntold || Math.abs(now - (machine.arrivedAt ?? 0)) < SETTLE_MS
    const addresses = isAsked && !isNew ? await libvirt.addresses(item.uid, signal) : new Map()
    // Something else is wanted by now.
    if (machine.item !== item) continue
    // What is tried again says meanwhile what was against it.
    if (!step || (machine.failures === 0 && !QUIET.has(step.type)))
      tell(machine, fateOf(plan, wish.spec, notes.startedAt, addresses), options)
    if (!step) {
      const usualMs = isAsked || plan.phase === 'Pending' ? ASK_MS : LOOK_MS
      const soonMs = isNew ? SETTLE_MS : ADDRESSES_MS
      const waitMs =
        (isAsked && addresses.size === 0) || lacksDiskSizes(situation) ? soonMs : usualMs
      machine.nextAt = Math.min(plan.nextAt ?? Number.POSITIVE_INFINITY, now + waitMs)
      return
    }
    await performStep(step, situation, options, signal)
    log.info({ kind: KIND, item: item.uid, step: step.type }, 'step done')
  }
  machine.nextAt = clock.now() + REST_MS
}

/** QEMU was too busy to report them, so a volume may have grown unnoticed. */
function lacksDiskSizes({ seen }: Situation): boolean {
  if (seen?.power.is !== 'Running') return false
  return seen.disks.some(({ device, sizeBytes }) => device !== '' && sizeBytes === undefined)
}

async function lookAt(
  uid: string,
  { isDeleted, order, spec: wanted }: Exclude<Wish, { readonly refusal: string }>,
  places: Places,
  options: WorkerOptions,
  signal: AbortSignal,
): Promise<Situation> {
  const { arrivals, clock, departures, firmware, libvirt, notebook, sysroot } = options
  const { deviceDirectory } = places
  const [seen, notes, bootId, volumes, kernelBridges, firmwareStamp] = await Promise.all([
    libvirt.look(uid, signal),
    notebook.read(uid),
    readBootId(sysroot),
    readSizes(wanted ? volumesOf(wanted) : [], { deviceDirectory, sysroot }),
    findKernelBridges(wanted?.interfaces ?? [], sysroot),
    wanted?.firmwareVolume && firmware.stampOf(uid),
  ])
  const journey = departures.journeyOf(uid, order?.role === 'Leaves' ? order.id : '')
  const move = { order, journey, isComing: arrivals.isComing(uid) }
  const host = { ...places, kernelBridges }
  const now = clock.now()
  const others = { right: options.rights.of(uid), isHeld: options.freezer.holds(uid) }
  return {
    uid,
    wanted,
    isDeleted,
    ...move,
    ...others,
    firmwareStamp,
    seen,
    notes,
    bootId,
    volumes,
    now,
    host,
  }
}
