/**
 * The failure forecast: what would stop if some nodes failed now. The cluster status, guarantee
 * checks, simulations and a VM's failover verdict all read it.
 */
import { isHidden, snapshotCopies, wasCompleted } from '@keelson/shared/model'
import { needsQuorum, type StateView, type VmRecord } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { chooseGatewayNode } from '../../networks/router/gateway.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { activeWriters } from '../../storage/replica/writers.ts'
import { vmRunState } from '../../vms/vm/run-state.ts'
import { verdictOnLoss, whyNoFencing } from '../fencing/failover.ts'
import { type NodeLoss, whyVolumeStops } from '../fencing/volume-loss.ts'
import { kubernetesOutages, kubernetesVoters } from '../node/control-plane.ts'
import { type Exposure, exposure, type Reason } from './exposures.ts'

/** What a loss takes down, by part of the cluster. */
export interface Forecast {
  readonly volumes: readonly Exposure[]
  /** Those of volumes that survive. */
  readonly snapshots: readonly Exposure[]
  readonly vms: readonly Exposure[]
  readonly gateways: readonly Exposure[]
  readonly apps: readonly Exposure[]
}

/** The forecast visits VMs and volumes on the main thread. */
const MAX_NODES = 200
const MAX_VMS_AND_VOLUMES = 5_000

/** Whether a forecast for every node would take too long. */
export function isTooLarge({ nodes, virtualMachines, volumes }: StateView): boolean {
  return nodes.size > MAX_NODES || virtualMachines.size + volumes.size > MAX_VMS_AND_VOLUMES
}

/** Placement knows which VMs, as "vm/NAME", would fit nowhere; they are `withoutCapacity`. */
export function forecastLoss(
  state: StateView,
  loss: NodeLoss,
  withoutCapacity: ReadonlySet<string>,
): Forecast {
  const { nodeIndex } = state
  const onLostNodes = (list: (node: string) => Iterable<string>): Set<string> =>
    new Set(loss.nodes.flatMap((node) => [...list(node)]))

  const stoppedVolumes = new Map(
    [...onLostNodes(nodeIndex.volumesOn)].flatMap((name) => {
      const reason = whyUnavailable(state, name, loss)
      return reason ? [[name, reason] as const] : []
    }),
  )

  const awaitingFencing = [...onLostNodes(nodeIndex.volumesOn)].filter(
    (name) => !stoppedVolumes.has(name) && keepsUnfencedWriter(state, name, loss),
  )

  const users = [...stoppedVolumes.keys()].flatMap((name) => [...nodeIndex.vmsOf(name)])
  const vms = [...new Set([...onLostNodes(nodeIndex.vmsOn), ...users])].flatMap((name) => {
    const hasCapacity = !withoutCapacity.has(`vm/${name}`)
    const reason = whyVmStops(state, state.virtualMachines.get(name)!, loss, {
      hasCapacity,
      stoppedVolumes,
    })

    return reason ? exposure(`vm/${name}`, reason) : []
  })

  return {
    volumes: [
      ...[...stoppedVolumes].map(([name, reason]) => exposure(`volume/${name}`, reason)),
      ...awaitingFencing.map((name) => exposure(`volume/${name}`, 'NoFencing')),
    ],
    snapshots: [...onLostNodes(nodeIndex.snapshotsOn)].flatMap((name) =>
      losesSnapshot(state, name, loss, stoppedVolumes)
        ? exposure(`snapshot/${name}`, 'SingleSnapshotCopy')
        : [],
    ),
    vms,
    gateways: exposedGateways(state, loss),
    apps: exposedApps(state, loss, stoppedVolumes),
  }
}

type StoppedVolumes = ReadonlyMap<string, Reason>

/** Why the named volume would become unavailable; undefined if it would not, or need not last. */
function whyUnavailable(state: StateView, name: string, loss: NodeLoss): Reason | undefined {
  const volume = state.volumes.get(name)
  // A cached image is downloaded again when it is needed.
  if (!volume || isImageCopy(name) || volume.meta.deletionRequestedAt !== undefined) {
    return undefined
  }

  return whyVolumeStops(state, volume, loss)
}

/** Whether no other node could use the volume until its writer is fenced. A VM says so itself. */
function keepsUnfencedWriter(state: StateView, name: string, { nodes }: NodeLoss): boolean {
  const volume = state.volumes.get(name)!
  if (state.nodeIndex.vmsOf(name).size > 0 || needsQuorum(state, volume)) return false

  return activeWriters(volume).some(
    ({ node }) => nodes.includes(node) && whyNoFencing(state, node, nodes) !== undefined,
  )
}

/** Why a VM that should run would not, on its own node or after a failover. */
function whyVmStops(
  state: StateView,
  vm: VmRecord,
  loss: NodeLoss,
  {
    hasCapacity,
    stoppedVolumes,
  }: { readonly hasCapacity: boolean; readonly stoppedVolumes: StoppedVolumes },
): Reason | undefined {
  const { disks, node } = vm.status
  if (node === '' || vmRunState(state, vm).intent === 'Stop') return undefined

  const diskReason = disks.map(({ volume }) => stoppedVolumes.get(volume)).find(Boolean)
  if (diskReason) return diskReason === 'SingleReplica' ? 'NotReplicated' : diskReason
  if (!loss.nodes.includes(node)) return undefined

  const { automatic, reason } = verdictOnLoss(state, vm, loss, () => hasCapacity)
  return automatic ? undefined : (reason as Reason)
}

function losesSnapshot(
  state: StateView,
  name: string,
  { nodes }: NodeLoss,
  stoppedVolumes: StoppedVolumes,
): boolean {
  const snapshot = state.snapshots.get(name)!
  const { volume } = snapshot.spec
  if (isHidden(name) || isImageCopy(volume) || !wasCompleted(snapshot)) return false

  return (
    !stoppedVolumes.has(volume) &&
    !snapshotCopies(snapshot).some(
      ({ node, phase }) => phase === 'Ready' && isOnline(state, node) && !nodes.includes(node),
    )
  )
}

/** A gateway needs another node with the external network, and a coordinator to move it there. */
function exposedGateways(state: StateView, loss: NodeLoss): readonly Exposure[] {
  const successors = new Map<string, string>()

  return [...state.table('router').values()].flatMap(({ meta, spec: { exit }, status }) => {
    if (!exit || meta.deletionRequestedAt !== undefined) return []
    if (!loss.nodes.includes(status.exitNode)) return []

    const subject = `router/${meta.name}`
    const successor =
      successors.get(exit.network) ?? chooseGatewayNode(state, exit.network, '', loss.nodes)

    successors.set(exit.network, successor)
    if (successor === '') return exposure(subject, 'NoGatewayNode')
    return loss.keepsControlPlane ? [] : exposure(subject, 'NoControlPlane')
  })
}

/** An app needs the volume of its primary, and Kubernetes to replace the pods that it loses. */
function exposedApps(
  state: StateView,
  { nodes }: NodeLoss,
  stoppedVolumes: StoppedVolumes,
): readonly Exposure[] {
  const voters = kubernetesVoters(state)
  const losesKubernetes = voters.length > 0 && kubernetesOutages(voters, ...nodes).length > 0

  return [...state.table('managedApp').values()].flatMap(({ dataVolume, meta }) => {
    const subject = `app/${meta.name}`
    if (dataVolume && stoppedVolumes.has(dataVolume.name)) return exposure(subject, 'AppVolume')

    // Without a volume, nothing tells where its pods run.
    const attachments = state.volumes.get(dataVolume?.name ?? '')?.status.attachments
    const losesPod = attachments?.some(({ node }) => nodes.includes(node)) ?? true
    return losesKubernetes && losesPod ? exposure(subject, 'NoKubernetes') : []
  })
}
