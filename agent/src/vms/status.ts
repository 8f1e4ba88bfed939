/** How machines fare, as the coordinator is told. Pure. */
import { errorChain } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import type { Fate } from '../reconcile/index.ts'
import { type MoveOrder, readMoveOrder } from './assignment.ts'
import type { MachinePlan, MachineState } from './plan-context.ts'
import { type MachineSpec, readMachineSpec } from './spec.ts'

/** The kind of all items that are machines. */
export const KIND = 'machine'
/** What agents say that can move machines while they run, whether there is a libvirt or not. */
export const MOVES = 'machine-move'
/** What agents say that end machines whose volumes have lost their majority. */
export const WATCHDOG = 'machine-watchdog'
/** What hosts say that can give machines a TPM. */
export const TPM = 'tpm'

/** What is told of a machine beside phase and message. */
export interface MachineStatus {
  readonly state: MachineState
  /** When the guest began to run, in epoch milliseconds; absent while it does not. */
  readonly startedAt?: number
  /** Of the record whose spec this is about, once nothing is left to be done for that. */
  readonly generation?: number
  /** The host that has taken its guest over. */
  readonly movedTo?: string
  /** The move that has failed, by its id. */
  readonly gaveUp?: string
  /** Of its interfaces, by their names, from the guest agent. */
  readonly addresses: readonly {
    readonly interface: string
    readonly ipAddresses: readonly string[]
  }[]
}

/** An item as it can be worked on: what it should be, or why it is refused. */
export type Wish =
  | {
      readonly spec: MachineSpec | undefined
      /** Undefined if it stays where it is. */
      readonly order?: MoveOrder | undefined
      /** It is to go from all hosts, so that none can have a claim to it. */
      readonly isDeleted?: boolean
      readonly refusal?: undefined
    }
  | { readonly refusal: string }

/** A uid is a name for libvirt, and what the guest sees as that of its hardware. */
const UID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/

/** Reads an item; its spec is undefined if the machine is to go. */
export function readWish({ intent, spec, uid }: DesiredItem): Wish {
  if (!UID.test(uid)) return { refusal: `VM refused: its uid ${JSON.stringify(uid)} is not a UUID` }
  if (intent === 'Absent') return { spec: undefined, isDeleted: 'isDeleted' in spec }
  try {
    return { spec: readMachineSpec(spec), order: readMoveOrder(spec) }
  } catch (error) {
    return { refusal: errorChain(error) }
  }
}

/** How a machine fares of which nothing but this is known. */
export function plainFate(phase: Fate['phase'], state: MachineState, message: string): Fate {
  return { phase, message, status: { state, addresses: [] } satisfies MachineStatus }
}

/** How a machine fares by its plan. */
export function fateOf(
  { gaveUp, message, movedTo, phase, state, step }: MachinePlan,
  spec: MachineSpec | undefined,
  startedAt: number | undefined,
  addresses: ReadonlyMap<string, readonly string[]>,
): Fate {
  const own = (spec?.interfaces ?? []).flatMap(({ macAddress, name }) => {
    const all = addresses.get(macAddress.toLowerCase()) ?? []
    // Every card has one of these, and nobody else can use it.
    const ipAddresses = all.filter((address) => !address.toLowerCase().startsWith('fe80:'))
    return ipAddresses.length > 0 ? [{ interface: name, ipAddresses }] : []
  })
  const since = state === 'Running' && startedAt !== undefined ? { startedAt } : {}
  const moved = { ...(movedTo !== undefined && { movedTo }), ...(gaveUp && { gaveUp }) }
  const done = !step && spec?.generation !== undefined && { generation: spec.generation }
  const status: MachineStatus = { state, ...since, ...moved, ...done, addresses: own }
  return { phase, message, status }
}
