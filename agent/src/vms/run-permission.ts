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
  /** The VM's volumes that accept writes only with quorum. */
  quorumVolumesOf(uid: string): readonly string[]
}

interface Known
  extends Pick<RunPermission, 'peerVerdict' | 'heldSince' | 'replaced' | 'secondary' | 'volume'> {
  readonly volumes: readonly string[]
  readonly quorumVolumes: readonly string[]
  /** Differs when one of them stands otherwise. */
  readonly sight: string
}

/** For this long after the agent starts, VMs wait for those with a higher priority. */
const ORDER_MS = 120_000
const WORST_FIRST: readonly PeerVerdict[] = ['Refused', 'Unknown']

/** Takes the driver's VMs by UID. */
export function createRunPermissions(
  vms: ReadonlyMap<string, RunCandidate>,
  cluster: ClusterView | undefined,
  clock: Clock,
): RunPermissions {
  const known = new Map<string, Known>()
  const orderEndsAt = clock.now() + ORDER_MS

  function read(
    uid: string,
    desired: DesiredVm,
    all: ReadonlyMap<string, LocalVolumeAccess>,
  ): Known {
    const before = known.get(uid)
    const spec = specOf(desired)

    // One that is to go still has them.
    const volumes = spec ? volumesOf(spec) : (before?.volumes ?? [])
    const saying = (peerVerdict: PeerVerdict) =>
      volumes.find((name) => all.get(name)?.peerVerdict === peerVerdict)

    const peerVerdict = WORST_FIRST.find(saying) ?? 'Given'

    const quorumVolumes = volumes.filter((name) => all.get(name)?.needsQuorum)
    const isHeld =
      quorumVolumes.length > 0 &&
      quorumVolumes.every(
        (name) => all.get(name)!.isUsable && all.get(name)!.peerVerdict === 'Given',
      )

    return {
      peerVerdict,
      heldSince: isHeld ? (before?.heldSince ?? clock.now()) : undefined,
      volume: saying(peerVerdict) ?? '',
      replaced: volumes.find((name) => all.get(name)?.isReplaced),
      secondary: volumes.find((name) => all.get(name)?.isSecondary),
      volumes,
      quorumVolumes,
      sight: JSON.stringify(volumes.map((name) => all.get(name))),
    }
  }

  function firstBefore({ priority = 0 }: VmSpec): string | undefined {
    if (clock.now() >= orderEndsAt) return undefined

    for (const { item, desired } of vms.values()) {
      const other = specOf(desired)
      const isOnItsWay = !item.report || item.report.status.state === 'Starting'
      if (other?.isRunning && (other.priority ?? 0) > priority && isOnItsWay) return other.name
    }

    return undefined
  }

  return {
    refresh() {
      for (const uid of known.keys()) {
        if (!vms.has(uid)) known.delete(uid)
      }

      if (vms.size === 0) return []

      const all = cluster?.standings() ?? new Map()
      return [...vms].flatMap(([uid, { desired }]) => {
        const next = read(uid, desired, all)
        const isNews = next.sight !== known.get(uid)?.sight
        known.set(uid, next)
        return isNews ? uid : []
      })
    },
    quorumVolumesOf: (uid) => known.get(uid)?.quorumVolumes ?? [],
    of(uid) {
      const own = known.get(uid)
      const spec = specOf(vms.get(uid)?.desired)
      return (
        own && {
          ...own,
          isCoordinatorConnected: cluster?.isCoordinatorConnected() ?? true,
          after: spec && firstBefore(spec),
        }
      )
    },
  }
}
