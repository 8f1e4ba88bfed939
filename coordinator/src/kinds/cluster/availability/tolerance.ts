/** Predicts the outcome of a failure from capacity, replication, fencing and the control plane. */
import {
  type FailureTolerance,
  type GuaranteeCheck,
  type Impact,
  isDiskful,
  isHidden,
  plural,
  snapshotCopies,
  type Tolerance,
  type ToleranceGap,
  type Volume,
  wasCompleted,
} from '@keelson/shared/model'
import { fleetView, placedRules, verifyLoss } from '../../../placement/index.ts'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { whyVolumeUnavailable } from '../../common/volume-outage.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { isVmDown } from '../../vms/vm/outage.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import { verdictOnLoss } from '../fencing/failover.ts'
import {
  type ControlPlane,
  kubernetesOutages,
  kubernetesVoters,
  outagesWithout,
} from '../node/control-plane.ts'
import { type NodeLoss, whyVolumeStops } from './volume-loss.ts'

/** The evaluation visits every VM and volume on the main thread. */
const MAX_NODES = 200
const MAX_VMS_AND_VOLUMES = 5_000
const MAX_SUBJECTS = 10

type Cause = Pick<ToleranceGap, 'problem' | 'reason' | 'remedy'>
type Exposure = Cause & { readonly subject: string }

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
  NoFencing: [
    'failover waits for "keelson node confirm-off"',
    'set up fencing, or use DRBD 9 with quorum',
  ],
} as const

type Reason = keyof typeof CAUSES

const EMPTY: Tolerance = { outcome: 'Empty', gaps: [] }

/** The last result for each state. Every metrics scrape and console refresh requests it. */
const cache = new WeakMap<StateView, { readonly key: string; readonly result: FailureTolerance }>()

/**
 * The worst outcome for data, VMs and the control plane if any single server failed now. The result
 * is cached until the state or the control plane changes. Returns undefined if the cluster has no
 * nodes, or is too large to evaluate.
 */
export function failureTolerance(
  state: StateView,
  plane: ControlPlane,
): FailureTolerance | undefined {
  if (state.nodes.size === 0 || isTooLarge(state)) return undefined

  const key = JSON.stringify([
    state.journal.position,
    state.revision,
    plane.coordinators,
    plane.voters,
  ])
  if (cache.get(state)?.key !== key) cache.set(state, { key, result: evaluate(state, plane) })
  return cache.get(state)!.result
}

/**
 * Assumes the failure of each server in turn, and summarizes the outages separately for volumes,
 * VMs, Keelson's control plane and Kubernetes.
 */
function evaluate(state: StateView, plane: ControlPlane): FailureTolerance {
  const hasData = state.volumes.sortedIds().some((name) => !isImageCopy(name))
  const hasPlacedVms = [...state.virtualMachines.values()].some(({ status }) => status.node !== '')
  const capacityFailures = workloadsWithoutFailoverCapacity(state)
  const losses = state.nodes
    .sortedIds()
    .filter((node) => isOnline(state, node))
    .map((node) => lossOf(plane, [node]))

  // An exposure is an outage that one failure would cause, with its reason and remedy.
  const controlPlaneExposures = controlPlaneOutagesByServer(state, plane)

  const kubernetesEtcdVoters = kubernetesVoters(state)
  const kubernetesExposures = kubernetesEtcdVoters.flatMap(({ server }) =>
    kubernetesOutages(kubernetesEtcdVoters, server).map((outage) => ({
      ...outage,
      subject: `node/${server}`,
    })),
  )

  const volumeExposures = withAlreadyDown(
    unavailableVolumes(state),
    losses.flatMap((loss) => exposedVolumes(state, loss)),
  )

  const vmExposures = withAlreadyDown(
    unavailableVms(state),
    losses.flatMap((loss) => [
      ...exposedVms(state, loss, capacityFailures),
      ...frozenVms(state, loss),
    ]),
  )

  return {
    data: hasData
      ? summarize([...volumeExposures, ...exposedSnapshots(state, volumeExposures)])
      : EMPTY,
    // A VM that has no node can be down too, so exposures count even if no VM is placed.
    vms: hasPlacedVms || vmExposures.length > 0 ? summarize(vmExposures) : EMPTY,
    controlPlane: summarize(controlPlaneExposures),
    ...(kubernetesEtcdVoters.length > 0 && { kubernetes: summarize(kubernetesExposures) }),
  }
}

function lossOf(plane: ControlPlane, nodes: readonly string[]): NodeLoss {
  return { nodes, keepsControlPlane: outagesWithout(plane, nodes).length === 0 }
}

/** The workloads that would fit on no other node after the loss of their own node. */
function workloadsWithoutFailoverCapacity(state: StateView): readonly Impact[] {
  // The empty failure domain label makes each node a domain of its own.
  const view = fleetView(state)
  const { checks } = verifyLoss(view.fleet, placedRules(view), '')
  return checks.flatMap((check) => check.breaks)
}

/** For each server with a coordinator or an etcd voter, the outages that its loss would cause. */
function controlPlaneOutagesByServer(state: StateView, plane: ControlPlane): readonly Exposure[] {
  const servers = new Set([...plane.coordinators, ...plane.voters].map(({ server }) => server))
  return [...servers].flatMap((server) => {
    const subject = `${state.nodes.has(server) ? 'node' : 'server'}/${server}`
    return outagesWithout(plane, [server]).map((outage) => ({ ...outage, subject }))
  })
}

/**
 * Merges the VMs or volumes that are `down` now with those that a failure would take down
 * (`exposures`). A resource that is in both lists is reported only as "Unavailable".
 */
function withAlreadyDown(
  down: readonly string[],
  exposures: readonly Exposure[],
): readonly Exposure[] {
  const subjects = new Set(down)
  return [
    ...down.map((subject) => exposure(subject, 'Unavailable')),
    ...exposures.filter(({ subject }) => !subjects.has(subject)),
  ]
}

/** The volumes that are unavailable already, as "volume/NAME". Cached images are left out. */
function unavailableVolumes(state: StateView): readonly string[] {
  // Checks the nodes directly, because a volume's status is updated shortly after its node's.
  const lacksOnlineReplica = ({ status }: Volume): boolean =>
    status.phase !== 'Deleting' &&
    !status.replicas.some((replica) => isDiskful(replica) && isOnline(state, replica.node))

  return [...state.volumes.values()]
    .filter(({ meta }) => !isImageCopy(meta.name))
    .filter((volume) => lacksOnlineReplica(volume) || whyVolumeUnavailable(volume))
    .map(({ meta }) => `volume/${meta.name}`)
}

function unavailableVms(state: StateView): readonly string[] {
  return [...state.virtualMachines.values()]
    .filter((vm) => isVmDown(state, vm))
    .map(({ meta }) => `vm/${meta.name}`)
}

/**
 * Adds failover findings to `check`, which only says whether enough capacity would remain after the
 * loss of a failure domain. Of the VMs that have capacity, it counts those that need manual fencing
 * (`manualFailoverCount`), and those that stay down for other reasons (`unprotectedCount`).
 *
 * Returns the check unchanged if it covers several domains, or the cluster is too large to
 * evaluate.
 */
export function withFailover(
  state: StateView,
  plane: ControlPlane,
  check: GuaranteeCheck,
): GuaranteeCheck {
  if (isTooLarge(state) || check.domains.length !== 1) return check

  const domainNodes = nodesInDomain(state, check.guarantee.failureDomain, check.domains[0]!)

  // The check already reports the VMs that lack capacity, so only the other causes are added.
  const withoutCapacity = new Set(check.breaks.map(({ subject }) => subject))
  const exposed = vmsLeftDownByLoss(state, plane, domainNodes).filter(
    ({ subject }) => !withoutCapacity.has(subject),
  )

  const manualFailoverCount = exposed.filter(needsManualFencing).length
  const unprotectedCount = exposed.length - manualFailoverCount
  const summaryClauses = [check.summary]
  if (manualFailoverCount > 0) {
    summaryClauses.push(
      `${plural(manualFailoverCount, 'VM needs', 'VMs need')} manual fencing first`,
    )
  }

  if (exposed.some(({ reason }) => reason === 'NoControlPlane')) {
    summaryClauses.push('but the control plane fails too, so nothing restarts until it returns')
  }

  return { ...check, summary: summaryClauses.join('; '), manualFailoverCount, unprotectedCount }
}

/**
 * The names of the nodes in a failure domain, which are those whose `label` has the value `domain`.
 * With an empty label, each node is a domain of its own.
 */
function nodesInDomain(state: StateView, label: string, domain: string): readonly string[] {
  const { fleet } = fleetView(state)
  return fleet.nodes
    .filter(({ labels, name }) => {
      const domainOfNode = label === '' ? name : (labels[label] ?? '')
      return domainOfNode === domain
    })
    .map(({ name }) => name)
}

/**
 * The VMs that would stay down after the loss of `nodes` even with unlimited spare capacity, each
 * with the reason. Includes the VMs that are already down on those of the nodes that are offline.
 */
function vmsLeftDownByLoss(
  state: StateView,
  plane: ControlPlane,
  nodes: readonly string[],
): readonly Exposure[] {
  const onlineNodes = nodes.filter((node) => isOnline(state, node))
  const alreadyDown = nodes
    .filter((node) => !isOnline(state, node))
    .flatMap((node) => [...state.nodeIndex.vmsOn(node)])
    .filter((name) => isVmDown(state, state.virtualMachines.get(name)!))
    .map((name) => `vm/${name}`)

  const noCapacityFailures: readonly Impact[] = []
  const loss = lossOf(plane, onlineNodes)
  return withAlreadyDown(alreadyDown, exposedVms(state, loss, noCapacityFailures))
}

function isTooLarge({ nodes, virtualMachines, volumes }: StateView): boolean {
  return nodes.size > MAX_NODES || virtualMachines.size + volumes.size > MAX_VMS_AND_VOLUMES
}

/**
 * Describes why a VM or volume would not survive a failure, with the standard texts for the reason.
 */
function exposure(subject: string, reason: Reason): Exposure {
  const [problem, remedy] = CAUSES[reason]
  return { subject, reason, problem, remedy }
}

function needsManualFencing({ reason }: Cause): boolean {
  return reason === 'NoFencing'
}

/** The volumes that would become unavailable if the nodes failed, each with the reason. */
function exposedVolumes(state: StateView, loss: NodeLoss): readonly Exposure[] {
  return loss.nodes
    .flatMap((node) => [...state.nodeIndex.volumesOn(node)])
    .flatMap((name) => {
      const reason = whyUnavailable(state, name, loss)
      return reason ? exposure(`volume/${name}`, reason) : []
    })
}

/** The VMs on other nodes whose writes would freeze until the control plane returns. */
function frozenVms(state: StateView, loss: NodeLoss): readonly Exposure[] {
  if (loss.keepsControlPlane) return []

  const isFrozen = ({ volume }: { readonly volume: string }): boolean =>
    whyUnavailable(state, volume, loss) === 'WaitsForCoordinator'

  return [...state.virtualMachines.values()]
    .filter(({ status }) => status.disks.some(isFrozen))
    .map(({ meta }) => exposure(`vm/${meta.name}`, 'WaitsForCoordinator'))
}

/** The snapshots that one failure would take away, although their volume would survive it. */
function exposedSnapshots(state: StateView, volumes: readonly Exposure[]): readonly Exposure[] {
  const exposedVolumes = new Set(volumes.map(({ subject }) => subject))
  return [...state.snapshots.values()].flatMap((snapshot) => {
    const { meta, spec } = snapshot
    if (isHidden(meta.name) || isImageCopy(spec.volume) || !wasCompleted(snapshot)) return []
    if (exposedVolumes.has(`volume/${spec.volume}`)) return []

    const copies = snapshotCopies(snapshot).filter(
      ({ node, phase }) => phase === 'Ready' && isOnline(state, node),
    )

    return copies.length < 2 ? exposure(`snapshot/${meta.name}`, 'SingleSnapshotCopy') : []
  })
}

/** Why the named volume would become unavailable; undefined if it would not, or need not last. */
function whyUnavailable(state: StateView, name: string, loss: NodeLoss): Reason | undefined {
  const volume = state.volumes.get(name)
  // A cached image is downloaded again when it is needed.
  if (!volume || isImageCopy(name) || volume.meta.deletionRequestedAt !== undefined) {
    return undefined
  }

  return whyVolumeStops(state, volume, loss)
}

/**
 * The VMs on the lost nodes that would not restart automatically, each with the reason.
 * `capacityFailures` lists the workloads that would fit on no other node.
 */
function exposedVms(
  state: StateView,
  loss: NodeLoss,
  capacityFailures: readonly Impact[],
): readonly Exposure[] {
  const withoutCapacity = new Set(capacityFailures.map(({ subject }) => subject))

  /** Why the VM would not fail over from the node; undefined if it would, or does not need to. */
  function reasonOf(name: string, node: string): Reason | undefined {
    const vm = state.virtualMachines.get(name)!
    const { meta, spec, status } = vm
    const shouldRunOnNode =
      status.node === node && meta.deletionRequestedAt === undefined && needsPlacement(spec)
    if (!shouldRunOnNode) return undefined

    const diskRisk = status.disks
      .map(({ volume }) => whyDiskAtRisk(state, volume, loss))
      .find(Boolean)
    if (diskRisk) return diskRisk

    const hasCapacity = () => !withoutCapacity.has(`vm/${name}`)
    const { automatic, reason } = verdictOnLoss(state, vm, loss.nodes, hasCapacity)

    // Missing fencing is reported last: an administrator can make up for it by fencing manually,
    // but only if nothing else prevents the failover.
    if (!automatic && reason !== 'NoFencing') return reason as Reason
    if (!loss.keepsControlPlane) return 'NoControlPlane'
    return automatic ? undefined : 'NoFencing'
  }

  return loss.nodes.flatMap((node) =>
    [...state.nodeIndex.vmsOn(node)].flatMap((name) => {
      const reason = reasonOf(name, node)
      return reason ? exposure(`vm/${name}`, reason) : []
    }),
  )
}

/**
 * Why a VM's volume would become unavailable with the VM's node. A volume with a single replica
 * always counts, even if that replica is on another node, because that node can fail too.
 */
function whyDiskAtRisk(state: StateView, name: string, loss: NodeLoss): Reason | undefined {
  const volume = state.volumes.get(name)
  const hasSingleReplica = volume && dataReplicas(volume).length === 1
  return hasSingleReplica ? 'NotReplicated' : whyUnavailable(state, name, loss)
}

/**
 * Groups the resources that a failure would take down by cause, and derives the overall outcome:
 * "Survives" if there are none, "Manual" if all only need manual fencing, and otherwise "Stops".
 * Causes that only need manual fencing are listed last.
 */
function summarize(exposures: readonly Exposure[]): Tolerance {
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
