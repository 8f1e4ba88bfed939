/** Summarizes the forecasts for all nodes, for the cluster status. */
import {
  type FailureTolerance,
  isDiskful,
  type Tolerance,
  type Volume,
} from '@keelson/shared/model'
import { fleetView, placedRules, verifyLoss } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { whyVolumeUnavailable } from '../../common/volume-outage.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { isVmDown } from '../../vms/vm/outage.ts'
import { lossOf } from '../fencing/volume-loss.ts'
import {
  type ControlPlane,
  kubernetesOutages,
  kubernetesVoters,
  outagesWithout,
} from '../node/control-plane.ts'
import { findCommonCauses } from './common-causes.ts'
import { type Exposure, summarize, withAlreadyDown } from './exposures.ts'
import { type Forecast, forecastLoss, isTooLarge } from './forecast.ts'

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

/** Assumes the failure of each server in turn. */
function evaluate(state: StateView, plane: ControlPlane): FailureTolerance {
  const withoutCapacity = workloadsWithoutFailoverCapacity(state)
  const forecasts = state.nodes
    .sortedIds()
    .filter((node) => isOnline(state, node))
    .map((node) => forecastLoss(state, lossOf(plane, [node]), withoutCapacity))

  const all = (part: keyof Forecast): readonly Exposure[] => forecasts.flatMap((one) => one[part])

  const volumes = withAlreadyDown(unavailableVolumes(state), all('volumes'))
  const exposedVolumes = new Set(volumes.map(({ subject }) => subject))
  const snapshots = all('snapshots').filter(({ subject }) => {
    const snapshot = state.snapshots.get(subject.slice('snapshot/'.length))!
    return !exposedVolumes.has(`volume/${snapshot.spec.volume}`)
  })

  // A VM that has no node can be down too, so exposures count even if no VM is placed.
  const vms = withAlreadyDown(unavailableVms(state), all('vms'))
  const hasVms =
    vms.length > 0 || [...state.virtualMachines.values()].some(({ status }) => status.node !== '')

  const hasData = state.volumes.sortedIds().some((name) => !isImageCopy(name))
  const hasGateways = [...state.table('router').values()].some(({ spec }) => spec.exit)
  const voters = kubernetesVoters(state)
  const kubernetes = voters.flatMap(({ server }) =>
    kubernetesOutages(voters, server).map((outage) => ({ ...outage, subject: `node/${server}` })),
  )

  const commonCauses = findCommonCauses(state)
  return {
    data: hasData ? summarize([...volumes, ...snapshots]) : EMPTY,
    vms: hasVms ? summarize(vms) : EMPTY,
    controlPlane: summarize(controlPlaneOutagesByServer(state, plane)),
    ...(voters.length > 0 && { kubernetes: summarize(kubernetes) }),
    ...(hasGateways && { gateways: summarize(all('gateways')) }),
    ...(state.table('managedApp').size > 0 && { apps: summarize(all('apps')) }),
    ...(commonCauses.length > 0 && { commonCauses: summarize(commonCauses) }),
  }
}

/** The workloads that would fit on no other node after the loss of their own node. */
function workloadsWithoutFailoverCapacity(state: StateView): ReadonlySet<string> {
  // The empty failure domain label makes each node a domain of its own.
  const view = fleetView(state)
  const { checks } = verifyLoss(view.fleet, placedRules(view), '')
  return new Set(checks.flatMap(({ breaks }) => breaks.map(({ subject }) => subject)))
}

/** For each server with a coordinator or an etcd voter, the outages that its loss would cause. */
function controlPlaneOutagesByServer(state: StateView, plane: ControlPlane): readonly Exposure[] {
  const servers = new Set([...plane.coordinators, ...plane.voters].map(({ server }) => server))
  return [...servers].flatMap((server) => {
    const subject = `${state.nodes.has(server) ? 'node' : 'server'}/${server}`
    return outagesWithout(plane, [server]).map((outage) => ({ ...outage, subject }))
  })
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
