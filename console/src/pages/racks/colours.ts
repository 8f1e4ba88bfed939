/** The metrics by which nodes in a rack can be coloured, with their scales and labels. */
import type { NodeSummary, NodeUse } from '@keelson/shared/model'
import { count, percent, watts } from '../../format.ts'
import { nodeState } from '../../status-labels.ts'

/** A node's data, including the impact of its failure. */
export interface RackNodeData {
  readonly host: NodeSummary
  /** The number of resources that its failure would stop; absent while unknown. */
  readonly lossCount: number | undefined
}

export interface Colouring {
  readonly title: string
  /** In the unit of the scale; undefined where it is not known. */
  readonly valueOf: (shown: RackNodeData) => number | undefined
  readonly write: (value: number) => string
  /** Where the scale begins and ends. */
  readonly scale: readonly [from: number, to: number]
  /** Whether there may be more than the scale has. */
  readonly isOpen?: boolean
  /** From where on it is a worry, with its reason. */
  readonly worry?: readonly [from: number, why: string]
  /** The same for a whole rack whose nodes have not loaded yet. */
  readonly ofRack?: (use: NodeUse) => number
}

/** A part of what there is. */
const part = (title: string, taken: (use: NodeUse) => number, worry: number): Colouring => ({
  title,
  write: percent,
  scale: [0, 1],
  ofRack: taken,
  valueOf: ({ host }) => taken(host.use),
  worry: [worry, `from ${percent(worry)}`],
})

/** By the word that stands in the address. */
export const COLOURINGS: Readonly<Record<string, Colouring>> = {
  state: {
    title: 'State',
    valueOf: () => 0,
    write: () => '',
    scale: [0, 1],
  },
  memory: part('Memory allocated', ({ memory }) => memory, 0.9),
  cpu: part('CPU allocated', ({ cpu }) => cpu, 0.9),
  written: part('Pool written', ({ poolWritten }) => poolWritten, 0.8),
  promised: part('Pool provisioned', ({ poolPromised }) => poolPromised, 0.95),
  wear: {
    title: 'Disk wear',
    valueOf: ({ host }) => host.wearPercent,
    write: (value) => `${value} %`,
    scale: [0, 100],
    worry: [80, 'from 80 %'],
  },
  inlet: {
    title: 'Inlet temperature',
    valueOf: ({ host }) => host.inletCelsius,
    write: (value) => `${Math.round(value)} °C`,
    scale: [18, 35],
    worry: [32, 'from 32 °C'],
  },
  power: {
    title: 'Power',
    valueOf: ({ host }) => host.powerWatts,
    write: watts,
    scale: [0, 800],
    isOpen: true,
  },
  loss: {
    title: 'Failure impact',
    valueOf: ({ lossCount }) => lossCount,
    write: count,
    scale: [0, 6],
    isOpen: true,
    worry: [1, 'stops workloads'],
  },
}

/** How a node is drawn. */
export interface NodeAppearance {
  readonly tone: '' | 'warn' | 'bad' | 'hold'
  /** What stands at its end. */
  readonly text: string
  /** Whether that is a state rather than a number. */
  readonly isWord: boolean
  readonly heat: string
}

/** Colours by state if that is selected or the node is unreachable, and otherwise by the metric. */
export function computeNodeAppearance(by: Colouring, shown: RackNodeData): NodeAppearance {
  const [state, word] = nodeState(shown.host)
  const isSilent = shown.host.phase !== 'Online'
  if (isSilent || by === COLOURINGS.state) {
    const own = state === 'ok' || state === 'work' || state === 'off' ? '' : state
    return { tone: own, text: word, isWord: true, heat: heatIntensity(0) }
  }

  const value = by.valueOf(shown)
  if (value === undefined) return { tone: '', text: '–', isWord: false, heat: heatIntensity(0) }

  const isWorry = by.worry !== undefined && value >= by.worry[0]
  const tone = isWorry ? 'warn' : ''
  return {
    tone,
    text: by.write(value),
    isWord: false,
    heat: heatIntensity(scalePosition(by, value)),
  }
}

/** Where a value stands on the scale, from 0 to 1. */
export function scalePosition({ scale: [from, to] }: Colouring, value: number): number {
  return Math.max(0, Math.min(1, (value - from) / (to - from)))
}

/** How much of the colour there is: text on it stays readable. */
export const heatIntensity = (share: number): string => `${Math.round(share * 62)}%`
