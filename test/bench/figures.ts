/** Benchmark results, each with an optional baseline or goal. */
import { print } from './measure.ts'

/** One thing measured. */
export interface Measured {
  readonly name: string
  readonly value: number
  /** "/s", "ms", "µs", "MiB", "%". */
  readonly unit: string
  readonly better: 'higher' | 'lower'
  /** The result of the system compared with, on the same computer and in the same unit. */
  readonly peer?: number
  /** What the ratio to the peer should be at least or at most; without a peer, the value. */
  readonly goal?: number
}

/** Takes what was measured. */
export type Note = (measured: Measured) => void

/** A figure as it is kept; what there is none of is null. */
export interface Figure {
  readonly name: string
  readonly value: number
  readonly unit: string
  readonly peer: number | null
  /** Value by peer. */
  readonly ratio: number | null
  readonly goal: string | null
  /** Null with a goal, too, where noise leaves it open. */
  readonly met: boolean | null
}

/** Holds what was measured to its peer and its goal. */
export function figureOf({ better, goal, name, peer, unit, value }: Measured): Figure {
  const ratio = peer === undefined ? null : value / peer
  const held = ratio ?? value
  const sign = better === 'higher' ? '≥' : '≤'
  return {
    name,
    value: rounded(value),
    unit,
    peer: peer === undefined ? null : rounded(peer),
    ratio: ratio && rounded(ratio),
    goal: goal === undefined ? null : `${sign} ${short(goal)}${ratio === null ? ` ${unit}` : ' ×'}`,
    met: goal === undefined ? null : better === 'higher' ? held >= goal : held <= goal,
  }
}

/** More digits than these are noise. */
function rounded(value: number): number {
  return Number(value.toPrecision(4))
}

/** Three digits, as one reads them: 12,345 or 0.87. */
export function short(value: number): string {
  const digits = { maximumSignificantDigits: Math.max(3, String(Math.trunc(value)).length) }
  return value.toLocaleString('en-US', digits)
}

/** Prints figures as a table. */
export function printFigures(figures: readonly Figure[]): void {
  const width = Math.max(0, ...figures.map(({ name }) => name.length))
  const row = (...[name, value, peer, ratio, goal, met]: readonly string[]) =>
    print(
      name!.padEnd(width),
      `${value!.padStart(14)} ${peer!.padStart(14)} ${ratio!.padStart(8)}  ${goal!.padEnd(12)} ${met}`,
    )

  row('', 'value', 'peer', 'ratio', 'goal', '')

  for (const { goal, met, name, peer, ratio, unit, value } of figures) {
    row(
      name,
      `${short(value)} ${unit}`,
      peer === null ? '' : `${short(peer)} ${unit}`,
      ratio === null ? '' : short(ratio),
      goal ?? '',
      goal === null ? '' : met === null ? 'unclear' : met ? 'met' : 'MISSED',
    )
  }
}
