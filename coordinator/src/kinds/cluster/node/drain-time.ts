/** Estimates the duration of a drain from recent moves. */
import type { Move, Operation } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { runsOnAssignedNode } from '../../vms/vm/phase.ts'
import { moveSubjectName } from '../rebalance/next-moves.ts'

export interface DrainEstimate {
  readonly durationMs: number
  /** Nothing of a sort that has to move did so lately, so that its speed is assumed. */
  readonly isAssumed: boolean
}

/** 0 means the default concurrency, or unlimited bandwidth. */
export interface DrainLimits {
  readonly concurrency?: number
  readonly bandwidthBytesPerSecond?: number
}

/** Moves of a drain that are under way at once, by default. */
export const DEFAULT_CONCURRENCY = 2

/** What a move costs whatever its size, in bytes that could be copied meanwhile. */
const FIXED_BYTES = { VirtualMachineMove: 2 ** 30, VolumeMove: 2 ** 28 } as const
/** Two moves that share 10 Gbit/s, and what disks take beside their work. */
const ASSUMED_BYTES_PER_MS = { VirtualMachineMove: 500_000, VolumeMove: 100_000 } as const
/** Of each sort so many of the newest count. */
const SAMPLES = 20

type Sort = keyof typeof FIXED_BYTES

/** Simulates the moves in order, within the concurrency limit. */
export function estimateDrainTime(
  state: StateView,
  moves: readonly Move[],
  pace: DrainLimits,
): DrainEstimate {
  const rates = {
    VirtualMachineMove: rateOf(state, 'VirtualMachineMove'),
    VolumeMove: rateOf(state, 'VolumeMove'),
  }

  const turns: number[] = Array(
    Math.min(moves.length, pace.concurrency || DEFAULT_CONCURRENCY),
  ).fill(0)

  const ends = new Map<number, number>()
  let isAssumed = false
  let copiedBytes = 0
  for (const move of moves) {
    const sort: Sort = move.kind === 'Replica' ? 'VolumeMove' : 'VirtualMachineMove'
    const vm = sort === 'VolumeMove' ? undefined : state.virtualMachines.get(moveSubjectName(move))
    // Without a guest only its record goes.
    if (vm && !runsOnAssignedNode(vm)) continue

    const bytes = vm?.spec.compute.memoryBytes ?? move.copiedBytes
    const turn = turns.indexOf(Math.min(...turns))
    const paidMs = vm ? 0 : (1_000 * copiedBytes) / (pace.bandwidthBytesPerSecond || Infinity)
    const begin = Math.max(turns[turn]!, paidMs, ...move.after.map((one) => ends.get(one) ?? 0))
    turns[turn] = begin + (bytes + FIXED_BYTES[sort]) / (rates[sort] ?? ASSUMED_BYTES_PER_MS[sort])
    ends.set(move.number, turns[turn])
    isAssumed ||= rates[sort] === undefined
    if (!vm) copiedBytes += bytes
  }

  return { durationMs: Math.round(Math.max(0, ...turns)), isAssumed }
}

/** Bytes for each millisecond that such moves took lately; undefined if there were none. */
function rateOf(state: StateView, sort: Sort): number | undefined {
  const sampleOf = ({ finishedAt, kind, meta, phase, subject }: Operation) => {
    if (kind !== sort || phase !== 'Succeeded' || finishedAt === undefined) return []

    const name = moveSubjectName({ subject })
    const bytes =
      sort === 'VolumeMove'
        ? state.volumes.get(name)?.spec.sizeBytes
        : state.virtualMachines.get(name)?.spec.compute.memoryBytes

    const tookMs = Math.max(1, finishedAt - meta.createdAt)
    return bytes === undefined ? [] : { finishedAt, rate: (bytes + FIXED_BYTES[sort]) / tookMs }
  }

  const samples = [...state.operations.values()].flatMap(sampleOf)
  const newest = samples.sort((a, b) => b.finishedAt - a.finishedAt).slice(0, SAMPLES)
  return median(newest.map(({ rate }) => rate))
}

/** The one in the middle; undefined of none. */
export function median(values: readonly number[]): number | undefined {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]
}
