/**
 * Tracks whether the coordinator and the DRBD peers allow each VM to run on this node, and the
 * order in which VMs start.
 */
import type { Clock } from '@keelson/shared/runtime'
import type {
  ClusterView,
  LocalVolumeAccess,
  PeerVerdict,
  TrackedItem,
} from '../reconcile/index.ts'
import type { RunPermission } from './plan-context.ts'
import { type DesiredVm, specOf, type VmSpec, volumesOf } from './spec.ts'

/** The fields of a VM that its permission depends on. */
export interface RunCandidate {
  readonly desired: DesiredVm
  readonly item: TrackedItem<'machine'>
}

/** The permissions of a node's VMs. */
export interface RunPermissions {
  /** Rereads the volume states, and returns the UIDs of the VMs for which they changed. */
  refresh(): readonly string[]
  of(uid: string): RunPermission | undefined
  /** The VM's volumes that use DRBD, even if this node is their sole copy and needs no quorum. */
  replicatedVolumesOf(uid: string): readonly string[]
}

interface VolumeSummary
  extends Pick<RunPermission, 'peerVerdict' | 'heldSince' | 'replaced' | 'secondary' | 'volume'> {
  readonly volumes: readonly string[]
  readonly quorumVolumes: readonly string[]
  readonly replicatedVolumes: readonly string[]

  /** A fingerprint of the volumes' states, to detect changes. */
  readonly fingerprint: string
}

/** How long VMs wait for a higher priority after a boot, or for a turn without a coordinator. */
const START_ORDER_MS = 120_000
const WORST_FIRST: readonly PeerVerdict[] = ['Refused', 'Unknown']

/**
 * Tracks the facts that decide whether each VM may run on this node: the DRBD quorum and role of
 * its volumes, the coordinator connection, and the start order by priority. `vms` is the driver's
 * live map, by UID.
 */
export function createRunPermissions(
  vms: ReadonlyMap<string, RunCandidate>,
  cluster: ClusterView | undefined,
  clock: Clock,
): RunPermissions {
  const summaries = new Map<string, VolumeSummary>()
  const startOrderEndsAt = clock.now() + START_ORDER_MS
  let connectedAt = clock.now()

  /**
   * Condenses the DRBD state of a VM's volumes on this node into one summary. `heldSince` is the
   * time since which this node has continuously been Primary, with quorum, on all replicated
   * volumes. A sole copy needs no quorum.
   */
  function summarizeVolumes(
    uid: string,
    desired: DesiredVm,
    accessByVolume: ReadonlyMap<string, LocalVolumeAccess>,
  ): VolumeSummary {
    const previous = summaries.get(uid)
    const spec = specOf(desired)

    // A VM that is being removed has no spec, but still uses its volumes.
    const volumes = spec ? volumesOf(spec) : (previous?.volumes ?? [])
    const findVolumeWith = (peerVerdict: PeerVerdict) =>
      volumes.find((name) => accessByVolume.get(name)?.peerVerdict === peerVerdict)

    // The VM gets the worst verdict of its volumes: "Refused" (no quorum), then "Unknown", then
    // "Given" (the DRBD peers allow this node to use the volume).
    const peerVerdict = WORST_FIRST.find(findVolumeWith) ?? 'Given'

    const quorumVolumes = volumes.filter((name) => accessByVolume.get(name)?.needsQuorum)
    const replicatedVolumes = volumes.filter(
      (name) => accessByVolume.get(name)?.isReplicated || quorumVolumes.includes(name),
    )

    const replicated = replicatedVolumes.map((name) => accessByVolume.get(name)!)

    const isPrimaryWithQuorum =
      replicated.length > 0 &&
      replicated.every((one) => one.isUsable && (!one.needsQuorum || one.peerVerdict === 'Given'))

    return {
      peerVerdict,
      heldSince: isPrimaryWithQuorum ? (previous?.heldSince ?? clock.now()) : undefined,
      volume: findVolumeWith(peerVerdict) ?? '',
      replaced: volumes.find((name) => accessByVolume.get(name)?.isReplaced),
      secondary: volumes.find((name) => accessByVolume.get(name)?.isSecondary),
      volumes,
      quorumVolumes,
      replicatedVolumes,

      fingerprint: JSON.stringify(volumes.map((name) => accessByVolume.get(name))),
    }
  }

  /** The name of a higher-priority VM that is still starting, and that this VM must wait for. */
  function findHigherPriorityVm({ priority = 0 }: VmSpec): string | undefined {
    if (clock.now() >= startOrderEndsAt) return undefined

    for (const { item, desired } of vms.values()) {
      const other = specOf(desired)

      // One that waits for its turn may be waiting for this VM.
      if (other?.startsAfter !== undefined) continue

      const isStarting = !item.report || item.report.status.state === 'Starting'
      if (other?.isRunning && (other.priority ?? 0) > priority && isStarting) return other.name
    }

    return undefined
  }

  return {
    refresh() {
      for (const uid of summaries.keys()) {
        if (!vms.has(uid)) summaries.delete(uid)
      }

      if (vms.size === 0) return []

      const accessByVolume = cluster?.standings() ?? new Map()
      return [...vms].flatMap(([uid, { desired }]) => {
        const next = summarizeVolumes(uid, desired, accessByVolume)
        const hasChanged = next.fingerprint !== summaries.get(uid)?.fingerprint
        summaries.set(uid, next)
        return hasChanged ? uid : []
      })
    },
    replicatedVolumesOf: (uid) => summaries.get(uid)?.replicatedVolumes ?? [],
    of(uid) {
      const summary = summaries.get(uid)
      const spec = specOf(vms.get(uid)?.desired)

      // Only tests run without a `cluster`.
      const isCoordinatorConnected = cluster?.isCoordinatorConnected() ?? true
      if (isCoordinatorConnected) connectedAt = clock.now()

      const awaitsTurns = clock.now() < connectedAt + START_ORDER_MS
      return (
        summary && {
          ...summary,
          isCoordinatorConnected,
          startsAfter: awaitsTurns ? spec?.startsAfter : undefined,
          after: spec && findHigherPriorityVm(spec),
        }
      )
    },
  }
}
