/** Controller that keeps the assignments of VMs, networks and routers to nodes up to date. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import {
  type Admission,
  type AssignedResource,
  type AssignmentKey,
  assignmentSubject,
  DUAL_PRIMARY_MS,
  needsClosedRecord,
  networksWithNewSpeakers,
  routersNeedingFailover,
  staleAssignments,
  TRACKED_KINDS,
  type TrackedOnNodes,
  unwantedAssignments,
  vmsLackingIpv6,
  volumesNeedingDualPrimary,
  volumesToAttach,
} from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createRoundRobin, findInBatches } from './batching.ts'
import { type IsolationDeps, isolate, submitInBatches, tryInspectRecord } from './isolation.ts'

const ACTOR = 'controller/carriers'
/** Nodes per transaction; each writes a record and its desired state's generation. */
const NODES_PER_COMMAND = 50
/** VMs per transaction; each may also write the records of its networks. */
const VMS_PER_COMMAND = 10
/** Maximum rounds of assignment updates in one pass. */
const MOST_ROUNDS = 3
/** Unchanged resources of a numerous kind that one pass checks. */
const UNCHANGED_PER_PASS = 200

/** Selects the resources of one kind that a pass checks. */
interface Selector {
  take(): readonly AssignedResource[]
  /** The pass has failed, so the next one has to check the same changes. */
  putBack(): void
}

function createSelector(
  state: StateView,
  {
    dependsOn = [],
    item: kind,
    table,
    waiting,
  }: Pick<TrackedOnNodes, 'dependsOn' | 'item' | 'table' | 'waiting'>,
): Selector {
  const all = (): readonly string[] => state.table(table).sortedIds()
  const resourceOf = (name: string): AssignedResource => ({ kind, name })
  if (!waiting) return { take: () => all().map(resourceOf), putBack: () => undefined }

  const changed = state.table(table).follow?.() ?? new Set<string>()
  const dependencies = dependsOn.flatMap((other) => state.table(other).follow?.() ?? [])
  const inTurn = createRoundRobin<string>(UNCHANGED_PER_PASS)
  for (const name of all()) changed.add(name)
  let taken: readonly string[] = []
  return {
    take() {
      taken = dependencies.some(({ size }) => size > 0) ? [...all(), ...changed] : [...changed]
      for (const ids of [changed, ...dependencies]) ids.clear()
      return [...new Set([...taken, ...waiting(state), ...inTurn(all())])].map(resourceOf)
    },
    putBack() {
      for (const name of taken) changed.add(name)
    },
  }
}

/**
 * Sends changed networks, routers and VMs to their nodes, fails over NAT gateways, gives VMs the
 * addresses of a new routed prefix and BGP speakers theirs, attaches volumes on the nodes that are
 * to run their VMs, and records which VMs are in security groups.
 */
export function createAssignmentController(
  deps: IsolationDeps & {
    readonly admission: Admission
    readonly clock: Clock
    readonly pipeline: Pipeline
  },
): (signal: AbortSignal) => Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline

  // Numerous kinds come last, so a node gets a network before the VMs in it.
  const selectors = TRACKED_KINDS.toSorted(
    (a, b) => Number('waiting' in a) - Number('waiting' in b),
  ).map((onNodes) => createSelector(state, onNodes))

  const groupMembers = createSelector(state, {
    item: 'machine',
    table: 'virtualMachine',
    dependsOn: ['securityGroup'],
    waiting: () => [],
  })

  return async (signal) => {
    await submitInBatches(deps, routersNeedingFailover(state), {
      size: NODES_PER_COMMAND,
      subjectOf: (name) => `router/${name}`,
      commandOf: (routers) => admission.plain('MoveRouterExits', ACTOR, { routers }),
    })
    await submitInBatches(deps, vmsLackingIpv6(state), {
      size: VMS_PER_COMMAND,
      subjectOf: (name) => `vm/${name}`,
      commandOf: (vms) => admission.plain('AddIpv6Addresses', ACTOR, { vms }),
    })
    await submitInBatches(deps, networksWithNewSpeakers(state), {
      size: NODES_PER_COMMAND,
      subjectOf: (name) => `network/${name}`,
      commandOf: (networks) => admission.plain('AssignSpeakerAddresses', ACTOR, { networks }),
    })

    try {
      await tellAll(
        selectors.flatMap((selector) => selector.take()),
        signal,
      )
      await attachVolumes(signal)
    } catch (error) {
      for (const selector of selectors) selector.putBack()
      throw error
    }

    const unrecorded = await findInBatches(clock, groupMembers.take(), (some) =>
      some.flatMap(({ name }) =>
        tryInspectRecord(deps, `vm/${name}`, () => needsClosedRecord(state, name)) ? name : [],
      ),
    )

    await submitInBatches(deps, unrecorded, {
      size: VMS_PER_COMMAND,
      signal,
      subjectOf: (name) => `vm/${name}`,
      commandOf: (vms) => admission.plain('RecordClosedVms', ACTOR, { vms }),
    })
  }

  async function tellAll(
    resources: readonly AssignedResource[],
    signal: AbortSignal,
  ): Promise<void> {
    // Updating assignments may make further updates necessary.
    for (let round = 0; round < MOST_ROUNDS; round++) {
      const untold = await findInBatches(clock, resources, (some) =>
        some.flatMap(
          (one) =>
            tryInspectRecord(deps, assignmentSubject(one), () => staleAssignments(state, [one])) ??
            [],
        ),
      )

      const carriers = [...untold, ...unwantedAssignments(state, deps.onSkip)]
      if (carriers.length === 0) return

      await submitInBatches<AssignmentKey>(deps, carriers, {
        size: NODES_PER_COMMAND,
        signal,
        subjectOf: assignmentSubject,
        commandOf: (carriers) => admission.plain('TellCarriers', ACTOR, { carriers }),
      })
    }
  }

  /** Attachments that fail now are retried later; the VM's status gives the reason for the wait. */
  async function attachVolumes(signal: AbortSignal): Promise<void> {
    const now = clock.now()
    for (const item of state.table('hostItem').values()) {
      const attachments = tryInspectRecord(deps, assignmentSubject(item), () => [
        ...volumesToAttach(state, item).map((volume) => ({ volume, sharedMs: 0 })),
        ...volumesNeedingDualPrimary(state, item, now).map((volume) => ({
          volume,
          sharedMs: DUAL_PRIMARY_MS,
        })),
      ])

      for (const { sharedMs, volume } of attachments ?? []) {
        if (signal.aborted) return

        await isolate(deps, `volume/${volume}`, () => attach(volume, item.node, sharedMs))
      }
    }
  }

  async function attach(volume: string, node: string, sharedMs: number): Promise<void> {
    try {
      const request = { volume, node, sharedMs, force: false }
      await pipeline.submit(admission.plain('AttachVolume', ACTOR, request))
    } catch (error) {
      if (KeelsonError.from(error).code !== 'FAILED_PRECONDITION') throw error
    }
  }
}
