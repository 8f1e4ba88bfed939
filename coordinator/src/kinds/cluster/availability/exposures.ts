/** The reasons for which a failure takes a resource down, and their summary. */
import type { Tolerance, ToleranceGap } from '@keelson/shared/model'

const MAX_SUBJECTS = 10

type Cause = Pick<ToleranceGap, 'problem' | 'reason' | 'remedy'>

/** An outage that a failure would cause, with its reason and remedy. */
export type Exposure = Cause & { readonly subject: string }

const CAUSES = {
  Unavailable: ['already unavailable', 'resolve the open problems first'],
  SingleReplica: ['only one replica', 'add a replica'],
  NoCurrentReplica: [
    'only one replica is online and up to date',
    'bring the others back, or wait for the resync',
  ],
  SingleSnapshotCopy: [
    'fewer than two copies are online, although the volume is replicated',
    'healing copies it to the other replicas if they have space, or delete it',
  ],
  SoleCopy: [
    'the newest writes may be only on the node that uses the volume',
    'see "keelson volume show"; with quorum off or protocol A, this lasts while it is in use',
  ],
  NoVolumeQuorum: [
    'too few replicas would be left to prove that they have every write',
    'bring the offline nodes back, or wait for the resync',
  ],
  WaitsForCoordinator: [
    'writes would freeze until a coordinator allows fewer replicas, but the control plane fails too',
    'make the control plane highly available, or keep three replicas in sync',
  ],
  NotMovable: ['pinned, blocked from eviction or not yet started', 'see "keelson vm show"'],
  NotReplicated: ['no disks that stay available on another node', 'replicate all disks'],
  NoCapacity: ['no other node fits', 'see "keelson placement verify --failure-domain node"'],
  NoControlPlane: ['the control plane fails with the same node', 'make it highly available'],
  NoGatewayNode: [
    'no other node can forward to its external network',
    'connect another node to that network',
  ],
  AppVolume: ['the volume with its data would be unavailable', 'use a replicated storage class'],
  NoKubernetes: [
    'no pod could be replaced, because the Kubernetes control plane fails too',
    'run it on three nodes',
  ],
  NoFencing: [
    'failover waits for "keelson node confirm-off"',
    'set up fencing, or use DRBD 9 with quorum',
  ],
} as const

/** The reasons that have standard texts. */
export type Reason = keyof typeof CAUSES

/** Describes why a resource would not survive a failure. */
export function exposure(subject: string, reason: Reason): Exposure {
  const [problem, remedy] = CAUSES[reason]
  return { subject, reason, problem, remedy }
}

/** Whether an administrator could end the outage with `node confirm-off`. */
export function needsManualFencing({ reason }: Cause): boolean {
  return reason === 'NoFencing'
}

/**
 * Merges the VMs or volumes that are `down` now with those that a failure would take down
 * (`exposures`). A resource that is in both lists is reported only as "Unavailable".
 */
export function withAlreadyDown(
  down: readonly string[],
  exposures: readonly Exposure[],
): readonly Exposure[] {
  const subjects = new Set(down)
  return [
    ...down.map((subject) => exposure(subject, 'Unavailable')),
    ...exposures.filter(({ subject }) => !subjects.has(subject)),
  ]
}

/**
 * Groups the resources that a failure would take down by cause, and derives the overall outcome:
 * "Survives" if there are none, "Manual" if all only need manual fencing, and otherwise "Stops".
 * Causes that only need manual fencing are listed last.
 */
export function summarize(exposures: readonly Exposure[]): Tolerance {
  const groups = Map.groupBy(exposures, ({ problem, remedy }) => `${problem} ${remedy}`)
  const causes = [...groups.values()].map((group): ToleranceGap => {
    const { problem, reason, remedy } = group[0]!
    const subjects = [...new Set(group.map(({ subject }) => subject))].sort()
    return {
      reason,
      problem,
      remedy,
      subjects: subjects.slice(0, MAX_SUBJECTS),
      count: subjects.length,
    }
  })
  if (causes.length === 0) return { outcome: 'Survives', gaps: causes }

  return {
    outcome: causes.every(needsManualFencing) ? 'Manual' : 'Stops',
    // False sorts before true.
    gaps: causes.toSorted((a, b) => Number(needsManualFencing(a)) - Number(needsManualFencing(b))),
  }
}
