import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type { Pipeline } from '../commit/index.ts'
import {
  type Admission,
  type Carried,
  type Carrier,
  lostExits,
  SHARED_MS,
  subjectOf,
  untoldOf,
  unwantedItems,
  volumesToAttach,
  volumesToShare,
  waitingMachines,
} from '../kinds/index.ts'
import { type IsolationParts, inspect, isolate, submitInBatches } from './isolation.ts'
import { findInTurns, takeTurns } from './turns.ts'

const ACTOR = 'controller/carriers'
/** Hosts in one transaction: each is a record, and the number of its document. */
const HOSTS_PER_COMMAND = 50
/** Times that one pass tells hosts of what it has found. */
const MOST_ROUNDS = 3
/** Machines that one pass looks at although nothing has happened to them. */
const MACHINES_PER_PASS = 200

/**
 * Has hosts told what has changed in the networks, routers and machines that they carry, finds
 * other hosts for lost ways out, and gives volumes to the hosts that are to run their machines.
 */
export function carrierKeeper(
  parts: IsolationParts & {
    readonly admission: Admission
    readonly clock: Clock
    readonly pipeline: Pipeline
  },
): (signal: AbortSignal) => Promise<void> {
  const { admission, clock, pipeline } = parts
  const { state } = pipeline
  const changed = state.virtualMachines.follow?.() ?? new Set<string>()
  const inTurn = takeTurns<string>(MACHINES_PER_PASS)
  for (const name of state.virtualMachines.sortedIds()) changed.add(name)

  return async (signal) => {
    await submitInBatches(parts, lostExits(state), {
      size: HOSTS_PER_COMMAND,
      subjectOf: (name) => `router/${name}`,
      commandOf: (routers) => admission.plain('MoveRouterExits', ACTOR, { routers }),
    })
    const machines = [...changed]
    changed.clear()
    try {
      const inNeed = [...machines, ...waitingMachines(state)]
      await tellAll(new Set([...inNeed, ...inTurn(state.virtualMachines.sortedIds())]), signal)
      await attachVolumes(signal)
    } catch (error) {
      for (const name of machines) changed.add(name)
      throw error
    }
  }

  async function tellAll(machines: ReadonlySet<string>, signal: AbortSignal): Promise<void> {
    const all = (kind: 'network' | 'router') =>
      state
        .table(kind)
        .sortedIds()
        .map((name): Carried => ({ kind, name }))
    const things = [...machines].map((name): Carried => ({ kind: 'machine', name }))
    // What hosts have been told may change what there is to tell.
    for (let round = 0; round < MOST_ROUNDS; round++) {
      const untold = await findInTurns(
        clock,
        [...all('network'), ...all('router'), ...things],
        (some) =>
          some.flatMap((one) => inspect(parts, subjectOf(one), () => untoldOf(state, [one])) ?? []),
      )
      const carriers = [...untold, ...unwantedItems(state, parts.onSkip)]
      if (carriers.length === 0) return
      await submitInBatches<Carrier>(parts, carriers, {
        size: HOSTS_PER_COMMAND,
        signal,
        subjectOf,
        commandOf: (carriers) => admission.plain('TellCarriers', ACTOR, { carriers }),
      })
    }
  }

  /** What cannot be given now is tried again later; the machine says what it waits for. */
  async function attachVolumes(signal: AbortSignal): Promise<void> {
    const now = clock.now()
    for (const item of state.table('hostItem').values()) {
      const wishes = inspect(parts, subjectOf(item), () => [
        ...volumesToAttach(state, item).map((volume) => ({ volume, sharedMs: 0 })),
        ...volumesToShare(state, item, now).map((volume) => ({ volume, sharedMs: SHARED_MS })),
      ])
      for (const { sharedMs, volume } of wishes ?? []) {
        if (signal.aborted) return
        await isolate(parts, `volume/${volume}`, () => attach(volume, item.node, sharedMs))
      }
    }
  }

  async function attach(volume: string, node: string, sharedMs: number): Promise<void> {
    try {
      const wish = { volume, node, sharedMs, force: false }
      await pipeline.submit(admission.plain('AttachVolume', ACTOR, wish))
    } catch (error) {
      if (KeelsonError.from(error).code !== 'FAILED_PRECONDITION') throw error
    }
  }
}
