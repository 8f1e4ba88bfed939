import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type { Pipeline } from '../commit/index.ts'
import {
  type Admission,
  type Carried,
  lostExits,
  SHARED_MS,
  untoldOf,
  unwantedItems,
  volumesToAttach,
  volumesToShare,
  waitingMachines,
} from '../kinds/index.ts'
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
export function carrierKeeper({
  admission,
  clock,
  pipeline,
}: {
  readonly admission: Admission
  readonly clock: Clock
  readonly pipeline: Pipeline
}): (signal: AbortSignal) => Promise<void> {
  const { state } = pipeline
  const changed = state.virtualMachines.follow?.() ?? new Set<string>()
  const inTurn = takeTurns<string>(MACHINES_PER_PASS)
  for (const name of state.virtualMachines.sortedIds()) changed.add(name)

  return async (signal) => {
    const routers = lostExits(state).slice(0, HOSTS_PER_COMMAND)
    if (routers.length > 0)
      await pipeline.submit(admission.plain('MoveRouterExits', ACTOR, { routers }))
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
        (some) => untoldOf(state, some),
      )
      const carriers = [...untold, ...unwantedItems(state)]
      if (carriers.length === 0) return
      for (let i = 0; i < carriers.length && !signal.aborted; i += HOSTS_PER_COMMAND)
        await pipeline.submit(
          admission.plain('TellCarriers', ACTOR, {
            carriers: carriers.slice(i, i + HOSTS_PER_COMMAND),
          }),
        )
    }
  }

  /** What cannot be given now is tried again later; the machine says what it waits for. */
  async function attachVolumes(signal: AbortSignal): Promise<void> {
    const now = clock.now()
    for (const item of state.table('hostItem').values()) {
      const alone = volumesToAttach(state, item).map((volume) => ({ volume, sharedMs: 0 }))
      const shared = volumesToShare(state, item, now)
      for (const one of [...alone, ...shared.map((volume) => ({ volume, sharedMs: SHARED_MS }))]) {
        if (signal.aborted) return
        const wish = { ...one, node: item.node, force: false }
        try {
          await pipeline.submit(admission.plain('AttachVolume', ACTOR, wish))
        } catch (error) {
          if (KeelsonError.from(error).code !== 'FAILED_PRECONDITION') throw error
        }
      }
    }
  }
}
