/** Estimates the duration of a drain from recent moves. */
import type { Move, VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { localVolumesOf, needsDiskMoves } from '../../vms/vm/local-disks.ts'
import { runsOnAssignedNode } from '../../vms/vm/phase.ts'
import { moveSubjectName } from '../rebalance/next-moves.ts'

export interface DrainEstimate {
  readonly durationMs: number
  /** True if a kind of move in the plan has no recent samples, so that its speed is assumed. */
  readonly isAssumed: boolean
}

/** 0 means the default concurrency, or unlimited bandwidth. */
export interface DrainLimits {
  readonly concurrency?: number
  readonly bandwidthBytesPerSecond?: number
}

/** The default number of concurrent moves in a drain. */
export const DEFAULT_CONCURRENCY = 2

/** The fixed overhead of a move, as the number of bytes that could be copied in that time. */
const OVERHEAD_BYTES = { VirtualMachineMove: 2 ** 30, VolumeMove: 2 ** 28 } as const
/** Two live migrations that share 10 Gbit/s, and the spare throughput of disks that are in use. */
const ASSUMED_BYTES_PER_MS = { VirtualMachineMove: 500_000, VolumeMove: 100_000 } as const
/** The number of recent moves of each kind that an estimate uses. */
const MAX_SAMPLES = 20

type MoveKind = keyof typeof OVERHEAD_BYTES

/**
 * Estimates the duration of a drain by scheduling its moves in order, at the speed of recent moves.
 * `isAssumed` in the result means that a default speed was used for lack of recent moves.
 */
export function estimateDrainTime(
  state: StateView,
  moves: readonly Move[],
  limits: DrainLimits,
): DrainEstimate {
  const rates = {
    VirtualMachineMove: recentRateOf(state, 'VirtualMachineMove'),
    VolumeMove: recentRateOf(state, 'VolumeMove'),
  }

  let isAssumed = false

  const copyTimeMs = (kind: MoveKind, bytes: number): number => {
    isAssumed ||= rates[kind] === undefined
    return (bytes + OVERHEAD_BYTES[kind]) / (rates[kind] ?? ASSUMED_BYTES_PER_MS[kind])
  }

  // There is one slot per concurrent move. Each entry is the time, counted from the start of the
  // drain, at which that slot becomes free.
  const slotCount = Math.min(moves.length, limits.concurrency || DEFAULT_CONCURRENCY)
  const slotFreeAtMs: number[] = Array(slotCount).fill(0)

  const endMsByMove = new Map<number, number>()
  const bytesPerMsLimit = (limits.bandwidthBytesPerSecond || Infinity) / 1_000
  let lastCopyEndMs = 0
  for (const move of moves) {
    const vm =
      move.kind === 'Replica' ? undefined : state.virtualMachines.get(moveSubjectName(move))

    // Moving a VM that is not running only updates its record.
    if (vm && !runsOnAssignedNode(vm)) continue

    // Under a bandwidth limit, one move copies volumes at a time. Memory is not throttled.
    const diskSizes = vm ? sizesOfDisksMovedWith(state, vm) : [move.copiedBytes]
    const isThrottled = bytesPerMsLimit !== Infinity && diskSizes.length > 0
    const throttledUntilMs = isThrottled ? lastCopyEndMs : 0

    // Every move also waits for a free slot, and for the moves that it depends on.
    const earliestSlot = slotFreeAtMs.indexOf(Math.min(...slotFreeAtMs))
    const dependencyEnds = move.after.map((number) => endMsByMove.get(number) ?? 0)
    const startMs = Math.max(slotFreeAtMs[earliestSlot]!, throttledUntilMs, ...dependencyEnds)

    const diskMs = diskSizes.reduce(
      (sum, bytes) => sum + Math.max(copyTimeMs('VolumeMove', bytes), bytes / bytesPerMsLimit),
      0,
    )

    const memoryMs = vm ? copyTimeMs('VirtualMachineMove', vm.spec.compute.memoryBytes) : 0
    const endMs = startMs + diskMs + memoryMs

    slotFreeAtMs[earliestSlot] = endMs
    endMsByMove.set(move.number, endMs)
    if (isThrottled) lastCopyEndMs = endMs
  }

  return { durationMs: Math.round(Math.max(0, ...slotFreeAtMs)), isAssumed }
}

/** The sizes of the unreplicated disks that a drain copies as part of the VM's move. */
function sizesOfDisksMovedWith(state: StateView, vm: VirtualMachine): readonly number[] {
  if (!needsDiskMoves(state, vm)) return []
  return localVolumesOf(state, vm).map(({ spec }) => spec.sizeBytes)
}

/** The median speed of recent moves of a kind, in bytes per millisecond; undefined without any. */
function recentRateOf(state: StateView, moveKind: MoveKind): number | undefined {
  const samples: { finishedAt: number; rate: number }[] = []
  for (const { finishedAt, kind, meta, phase, subject } of state.operations.values()) {
    if (kind !== moveKind || phase !== 'Succeeded' || finishedAt === undefined) continue

    const name = moveSubjectName({ subject })
    const bytes =
      moveKind === 'VolumeMove'
        ? state.volumes.get(name)?.spec.sizeBytes
        : state.virtualMachines.get(name)?.spec.compute.memoryBytes
    if (bytes === undefined) continue

    const tookMs = Math.max(1, finishedAt - meta.createdAt)
    samples.push({ finishedAt, rate: (bytes + OVERHEAD_BYTES[moveKind]) / tookMs })
  }

  const newest = samples.sort((a, b) => b.finishedAt - a.finishedAt).slice(0, MAX_SAMPLES)
  return median(newest.map(({ rate }) => rate))
}

/** The upper median; undefined for an empty list. */
export function median(values: readonly number[]): number | undefined {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]
}
