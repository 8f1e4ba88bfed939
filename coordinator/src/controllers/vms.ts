/** Controller that refreshes the phases and conditions of VMs and starts their failover. */
import { KeelsonError } from '@keelson/shared/errors'
import type { VirtualMachine } from '@keelson/shared/model'
import { type Clock, createSteadyClock } from '@keelson/shared/runtime'
import {
  type Admission,
  hasStalePhase,
  nodesAwaitingVms,
  QUORUM_FAILOVER_DELAY_MS,
  vmsNeedingFailover,
  vmsWithoutQuorum,
} from '../kinds/index.ts'
import { createSelection, type StateView } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createRoundRobin, findInBatches } from './batching.ts'
import { type IsolationDeps, isolate, submitInBatches, tryInspectRecord } from './isolation.ts'

/** What the controller needs. */
export interface VmDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/machine-state'

/** VMs reconciled per transaction; each writes at most one record. */
const VMS_PER_COMMAND = 50
/** VMs whose rules are evaluated per pass. */
const VMS_PER_PASS = 200
/** Unplaced VMs that one pass tries to place. */
const SEARCHES_PER_PASS = 500

/**
 * Updates phases at once, and checks the slower placement rules round-robin. Reschedules VMs whose
 * node is confirmed off or has long lacked quorum.
 */
export function createVmController(deps: VmDeps): () => Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline
  const inTurn = createRoundRobin<string>(VMS_PER_PASS)
  const searching = createRoundRobin<string>(SEARCHES_PER_PASS)
  const steady = createSteadyClock(clock)
  /** When each VM lost quorum; the timers restart with the coordinator. */
  let since = new Map<string, number>()
  let lookedUpTo: number | undefined
  return async () => {
    for (const name of searching(vmsNeedingFailover(state)))
      await isolate(deps, `vm/${name}`, () => findPlace(name))
    const now = steady.now()
    since = new Map(vmsWithoutQuorum(state).map((name) => [name, since.get(name) ?? now]))
    for (const [name, at] of since)
      if (now - at >= QUORUM_FAILOVER_DELAY_MS)
        await isolate(deps, `vm/${name}`, () => findPlace(name, true))
    for (const node of nodesAwaitingVms(state))
      await isolate(deps, `node/${node}`, () =>
        pipeline.submit(admission.plain('ReturnVms', ACTOR, { node })),
      )
    const names = state.virtualMachines.sortedIds()
    const judged = inTurn(names)
    const { position } = state.journal
    const stale = await findInBatches(clock, touchedSince(state, lookedUpTo) ?? names, (some) =>
      some.filter((name) => tryInspectRecord(deps, `vm/${name}`, () => hasStalePhase(state, name))),
    )
    const all = [...new Set([...stale, ...judged])]
    await submitInBatches(deps, all, {
      size: VMS_PER_COMMAND,
      subjectOf: (name) => `vm/${name}`,
      commandOf: (machines) => admission.plain('RefreshVirtualMachines', ACTOR, { machines }),
    })
    lookedUpTo = position
  }

  /** Leaves it as it is if there is no place: there may be one at the next pass. */
  async function findPlace(name: string, isOutvoted = false): Promise<void> {
    try {
      const move = { name, toNode: '', isOutvoted }
      await pipeline.submit(admission.plain('MoveVirtualMachine', ACTOR, move))
    } catch (error) {
      const { code } = KeelsonError.from(error)
      if (code !== 'RESOURCE_EXHAUSTED' && code !== 'FAILED_PRECONDITION') throw error
    }
  }
}

/** VMs whose phase may have changed since a journal position; undefined means all. */
function touchedSince(
  state: StateView,
  position: number | undefined,
): readonly string[] | undefined {
  const changes = position === undefined ? undefined : state.journal.since(position)
  const touched = changes?.flatMap(({ id, kind }) => {
    if (kind === 'node') return [...state.nodeIndex.vmsOn(id)]
    return kind === 'virtualMachine' ? [id] : []
  })
  // These wait for their volumes.
  return touched && [...touched, ...going(state.virtualMachines).map(({ meta }) => meta.name)]
}

const going = createSelection(({ meta }: VirtualMachine) => meta.deletionRequestedAt !== undefined)
