/** Combines capacity, replication, fencing and the control plane into a verdict on a failure. */
import {
  type FailureTolerance,
  type GuaranteeCheck,
  type Impact,
  isDiskful,
  plural,
  type Tolerance,
  type ToleranceGap,
  type Volume,
} from '@keelson/shared/model'
import { fleetView, placedRules, verifyLoss } from '../../../placement/index.ts'
import { keepsMajority, needsQuorum, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { whyVolumeUnavailable } from '../../common/volume-outage.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { isVmDown } from '../../vms/vm/outage.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import { verdictOnLoss } from '../fencing/failover.ts'
import { hasSurvivor } from '../fencing/policy.ts'
import {
  type ControlPlane,
  kubernetesOutages,
  kubernetesVoters,
  outagesWithout,
} from '../node/control-plane.ts'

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
  NoVolumeQuorum: ['DRBD would lose quorum', 'bring back or add a replica or tiebreaker'],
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

/** The last result for each state, because every metrics scrape and console refresh asks. */
const cache = new WeakMap<StateView, { readonly key: string; readonly result: FailureTolerance }>()

/** The worst outcome if any one server failed now; undefined for no or too many nodes. */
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

function evaluate(state: StateView, plane: ControlPlane): FailureTolerance {
  const hasData = state.volumes.sortedIds().some((name) => !isImageCopy(name))
  const hasVms = [...state.virtualMachines.values()].some(({ status }) => status.node !== '')
  const view = fleetView(state)
  const { checks } = verifyLoss(view.fleet, placedRules(view), '')
  const online = state.nodes.sortedIds().filter((node) => isOnline(state, node))
  const breaks = checks.flatMap((check) => check.breaks)
  const servers = new Set([...plane.coordinators, ...plane.voters].map(({ server }) => server))
  const outages = [...servers].flatMap((server) => {
    const subject = `${state.nodes.has(server) ? 'node' : 'server'}/${server}`
    return outagesWithout(plane, [server]).map((outage) => ({ ...outage, subject }))
  })

  const voters = kubernetesVoters(state)
  const kubernetes = voters.flatMap(({ server }) =>
    kubernetesOutages(voters, server).map((outage) => ({ ...outage, subject: `node/${server}` })),
  )

  const data = withOutages(
    unavailableVolumes(state),
    online.flatMap((node) => exposedVolumes(state, node)),
  )

  const vms = withOutages(
    unavailableVms(state),
    online.flatMap((node) => exposedVms(state, plane, [node], breaks)),
  )

  return {
    data: hasData ? summarize(data) : EMPTY,
    vms: hasVms || vms.length > 0 ? summarize(vms) : EMPTY,
    controlPlane: summarize(outages),
    ...(voters.length > 0 && { kubernetes: summarize(kubernetes) }),
  }
}

/** What is down already survives nothing, whichever node fails next. */
function withOutages(down: readonly string[], exposures: readonly Exposure[]): readonly Exposure[] {
  const subjects = new Set(down)
  return [
    ...down.map((subject) => exposure(subject, 'Unavailable')),
    ...exposures.filter(({ subject }) => !subjects.has(subject)),
  ]
}

function unavailableVolumes(state: StateView): readonly string[] {
  // A volume's record follows a moment after its node has gone offline.
  const isStranded = ({ status }: Volume): boolean =>
    status.phase !== 'Deleting' &&
    !status.replicas.some((replica) => isDiskful(replica) && isOnline(state, replica.node))

  return [...state.volumes.values()]
    .filter(({ meta }) => !isImageCopy(meta.name))
    .filter((volume) => isStranded(volume) || whyVolumeUnavailable(volume))
    .map(({ meta }) => `volume/${meta.name}`)
}

function unavailableVms(state: StateView): readonly string[] {
  return [...state.virtualMachines.values()]
    .filter((vm) => isVmDown(state, vm))
    .map(({ meta }) => `vm/${meta.name}`)
}

/** Adds the VMs that would not restart automatically to the capacity check of one domain. */
export function withFailover(
  state: StateView,
  plane: ControlPlane,
  check: GuaranteeCheck,
): GuaranteeCheck {
  if (isTooLarge(state) || check.domains.length !== 1) return check

  const label = check.guarantee.failureDomain
  const nodes = fleetView(state)
    .fleet.nodes.filter(
      ({ labels, name }) => (label === '' ? name : (labels[label] ?? '')) === check.domains[0],
    )
    .map(({ name }) => name)

  const lost = nodes.filter((node) => isOnline(state, node))

  // These have not failed over from a node that is lost already.
  const stranded = nodes
    .filter((node) => !isOnline(state, node))
    .flatMap((node) => [...state.nodeIndex.vmsOn(node)])
    .filter((name) => isVmDown(state, state.virtualMachines.get(name)!))
    .map((name) => `vm/${name}`)

  const broken = new Set(check.breaks.map(({ subject }) => subject))
  const exposed = withOutages(stranded, exposedVms(state, plane, lost, [])).filter(
    ({ subject }) => !broken.has(subject),
  )

  const manualFailoverCount = exposed.filter(isManual).length
  const unprotectedCount = exposed.length - manualFailoverCount
  const parts = [check.summary]
  if (manualFailoverCount > 0) {
    parts.push(`${plural(manualFailoverCount, 'VM needs', 'VMs need')} manual fencing first`)
  }

  if (exposed.some(({ reason }) => reason === 'NoControlPlane')) {
    parts.push('but the control plane fails too, so nothing restarts until it returns')
  }

  return { ...check, summary: parts.join('; '), manualFailoverCount, unprotectedCount }
}

function isTooLarge({ nodes, virtualMachines, volumes }: StateView): boolean {
  return nodes.size > MAX_NODES || virtualMachines.size + volumes.size > MAX_VMS_AND_VOLUMES
}

function exposure(subject: string, reason: Reason): Exposure {
  const [problem, remedy] = CAUSES[reason]
  return { subject, reason, problem, remedy }
}

function isManual({ reason }: Cause): boolean {
  return reason === 'NoFencing'
}

function exposedVolumes(state: StateView, node: string): readonly Exposure[] {
  return [...state.nodeIndex.volumesOn(node)].flatMap((name) => {
    const reason = whyUnavailable(state, name, node)
    return reason ? exposure(`volume/${name}`, reason) : []
  })
}

function whyUnavailable(state: StateView, name: string, node: string): Reason | undefined {
  const volume = state.volumes.get(name)
  // A cached image is downloaded again when it is needed.
  if (!volume || isImageCopy(name) || volume.meta.deletionRequestedAt !== undefined) {
    return undefined
  }

  const diskful = volume.status.replicas.filter(isDiskful)
  if (diskful.some((replica) => replica.node === node) && !hasSurvivor(state, volume, node)) {
    return diskful.length === 1 ? 'SingleReplica' : 'NoCurrentReplica'
  }

  return needsQuorum(state, volume) && !keepsMajority(state, volume, [node])
    ? 'NoVolumeQuorum'
    : undefined
}

function exposedVms(
  state: StateView,
  plane: ControlPlane,
  lost: readonly string[],
  breaks: readonly Impact[],
): readonly Exposure[] {
  const hasControlPlane = outagesWithout(plane, lost).length === 0
  const broken = new Set(breaks.map(({ subject }) => subject))

  function reasonOf(name: string, node: string): Reason | undefined {
    const vm = state.virtualMachines.get(name)!
    const { meta, spec, status } = vm
    if (status.node !== node || meta.deletionRequestedAt !== undefined || !needsPlacement(spec)) {
      return undefined
    }

    // A VM also stops with another node, if it reads its only replica from there.
    const stopsWith = (volume: string): boolean =>
      state.volumes.get(volume)?.status.replicas.filter(isDiskful).length === 1
    if (
      status.disks.some(({ volume }) => stopsWith(volume) || whyUnavailable(state, volume, node))
    ) {
      return 'NotReplicated'
    }

    const { automatic, reason } = verdictOnLoss(state, vm, lost, () => !broken.has(`vm/${name}`))
    if (!automatic && reason !== 'NoFencing') return reason as Reason
    if (!hasControlPlane) return 'NoControlPlane'
    return automatic ? undefined : 'NoFencing'
  }

  return lost.flatMap((node) =>
    [...state.nodeIndex.vmsOn(node)].flatMap((name) => {
      const reason = reasonOf(name, node)
      return reason ? exposure(`vm/${name}`, reason) : []
    }),
  )
}

function summarize(exposures: readonly Exposure[]): Tolerance {
  const groups = Map.groupBy(exposures, ({ problem, remedy }) => `${problem} ${remedy}`)
  const gaps = [...groups.values()].map((group): ToleranceGap => {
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
  if (gaps.length === 0) return { outcome: 'Survives', gaps }
  return {
    outcome: gaps.every(isManual) ? 'Manual' : 'Stops',
    gaps: gaps.toSorted((a, b) => Number(isManual(a)) - Number(isManual(b))),
  }
}
