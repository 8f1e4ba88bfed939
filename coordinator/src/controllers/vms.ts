/** Controller that refreshes the phases and conditions of VMs and starts their failover. */
import { KeelsonError } from '@keelson/shared/errors'
import type { VirtualMachine } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import {
  type Admission,
  disklessVmsToMigrate,
  hasStalePhase,
  nodesAwaitingVms,
  stopsOnPoweredOffNodes,
  vmsNeedingFailover,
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
 * node is confirmed off, or finishes their stop.
 */
export function createVmController(deps: VmDeps): () => Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline
  const inTurn = createRoundRobin<string>(VMS_PER_PASS)
  const searching = createRoundRobin<string>(SEARCHES_PER_PASS)
  const nextDiskless = createRoundRobin<string>(1)
  let lookedUpTo: number | undefined

  return async () => {
    for (const name of stopsOnPoweredOffNodes(state)) {
      await isolate(deps, `vm/${name}`, () => finishStop(deps, { name, isOutvoted: false }))
    }

    for (const name of searching(vmsNeedingFailover(state))) {
      await isolate(deps, `vm/${name}`, () => failOver(deps, { name, isOutvoted: false }))
    }

    for (const node of nodesAwaitingVms(state)) {
      await isolate(deps, `node/${node}`, () =>
        pipeline.submit(admission.plain('ReturnVms', ACTOR, { node })),
      )
    }

    // One VM per pass, in turn, so that one that fits on no replica's node blocks no other.
    for (const name of nextDiskless(disklessVmsToMigrate(state))) {
      await isolate(deps, `vm/${name}`, () => migrateToReplica(deps, name))
    }

    const names = state.virtualMachines.sortedIds()
    const judged = inTurn(names)
    const { position } = state.journal
    const stale = await findInBatches(clock, touchedSince(state, lookedUpTo) ?? names, (some) =>
      some.filter((name) => tryInspectRecord(deps, `vm/${name}`, () => hasStalePhase(state, name))),
    )

    await refreshVms(deps, [...new Set([...stale, ...judged])])
    lookedUpTo = position
  }
}

/** A VM to take off its failed node. */
interface Release {
  readonly name: string
  /** The node has been without quorum for the whole failover delay. */
  readonly isOutvoted: boolean
}

/** Restarts a VM on another node. One that cannot move now is left for a later pass. */
export function failOver({ admission, pipeline }: VmDeps, release: Release): Promise<void> {
  const command = admission.plain('MoveVirtualMachine', ACTOR, { ...release, toNode: '' })
  return ignoreRefusal(pipeline.submit(command))
}

/** Finishes the stop or deletion of a VM, unless its node has returned meanwhile. */
export function finishStop({ admission, pipeline }: VmDeps, release: Release): Promise<void> {
  return ignoreRefusal(pipeline.submit(admission.plain('FinishVmStop', ACTOR, release)))
}

function migrateToReplica({ admission, pipeline }: VmDeps, name: string): Promise<void> {
  const request = { name, toNode: '', movesNoReplicas: true }
  return ignoreRefusal(pipeline.submit(admission.plain('MoveVirtualMachine', ACTOR, request)))
}

async function ignoreRefusal(submitted: Promise<unknown>): Promise<void> {
  try {
    await submitted
  } catch (error) {
    const { code } = KeelsonError.from(error)
    if (code !== 'RESOURCE_EXHAUSTED' && code !== 'FAILED_PRECONDITION') throw error
  }
}

/** Derives the phases and conditions of these VMs again. */
export async function refreshVms(deps: VmDeps, names: readonly string[]): Promise<void> {
  await submitInBatches(deps, names, {
    size: VMS_PER_COMMAND,
    subjectOf: (name) => `vm/${name}`,
    commandOf: (machines) => deps.admission.plain('RefreshVirtualMachines', ACTOR, { machines }),
  })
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
