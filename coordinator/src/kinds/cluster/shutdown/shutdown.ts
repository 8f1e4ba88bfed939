/** Begins and ends a cluster shutdown, and reports its progress. */
import {
  type ClusterShutdown,
  isDetaching,
  isPersistentVolume,
  PLATFORM_ROLE_LABEL,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode, isOnline, isShutDown } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { hasVmHold } from '../../common/vm-holds.ts'
import { isRunByAgent } from '../../vms/vm/agent-engine.ts'
import { shouldGuestRun } from '../../vms/vm/desired-item.ts'
import { hasGuest } from '../../vms/vm/phase.ts'

const MAX_LISTED = 20

/** Begins a shutdown. FAILED_PRECONDITION for workloads that agents cannot stop, unless forced. */
export function decideShutDownCluster(
  state: StateView,
  { force, stamp, stopsPods = false }: CommandOf<'ShutDownCluster'>,
): Decision {
  const draft = createDraft(state, stamp)
  if (isShutDown(state)) return draft.decision({ name: '' })

  const unstoppable = force ? [] : unstoppableWorkloads(state, stopsPods)
  if (unstoppable.length > 0) {
    refusePrecondition(
      'the cluster has workloads that Keelson cannot stop',
      ...unstoppable.slice(0, MAX_LISTED),
      'stop them first, or pass --force to let them end with their nodes',
    )
  }

  draft.put('cluster', 'info', { ...state.cluster.get('info')!, shutDownAt: stamp.now })
  draft.event(
    'Normal',
    'ClusterShutDown',
    'cluster/info',
    'VMs stop; fencing and rebuilds are suspended',
  )

  return draft.decision({ name: '' })
}

/**
 * Describes the workloads that a cluster shutdown cannot stop: running VMs that no agent controls,
 * and attached volumes that belong to no VM. If the shutdown also stops pods (`stopsPods`),
 * persistent volumes on the nodes of Keelson's own Kubernetes cluster are not listed.
 */
function unstoppableWorkloads(state: StateView, stopsPods: boolean): string[] {
  const isReleasedByPodStop = (volume: Volume, node: string): boolean =>
    stopsPods &&
    isPersistentVolume(volume) &&
    state.nodes.get(node)?.meta.labels[PLATFORM_ROLE_LABEL] !== undefined

  const vms = [...state.virtualMachines.values()]
    .filter((vm) => hasGuest(vm) && !isRunByAgent(state, vm))
    .map(({ meta, status }) => `vm/${meta.name} runs in ${status.engine?.name}`)

  const volumes = [...state.volumes.values()]
    .filter(({ meta }) => [...state.nodeIndex.vmsOf(meta.name)].length === 0)
    .flatMap((volume) =>
      (volume.status.attachments ?? [])
        .filter(({ node }) => !isReleasedByPodStop(volume, node))
        .map(({ node }) => `volume/${volume.meta.name} is attached on ${node}`),
    )

  return [...vms, ...volumes]
}

/**
 * Ends a cluster shutdown, so that VMs start again. Throws FAILED_PRECONDITION if a node has not
 * reconnected, unless the administrator has chosen to start without it (`withoutNodes`).
 */
export function decideStartCluster(
  state: StateView,
  { connectedNodes, stamp, withoutNodes }: CommandOf<'StartCluster'>,
): Decision {
  // Throws if a node does not exist.
  for (const name of withoutNodes) findNode(state, name)
  const draft = createDraft(state, stamp)
  if (!isShutDown(state)) return draft.decision({ name: '' })

  // Pending nodes have never connected, so the start does not wait for them.
  const accounted = new Set([...connectedNodes, ...withoutNodes])
  const missing = [...state.nodes.values()]
    .filter(({ meta, status }) => status.phase !== 'Pending' && !accounted.has(meta.name))
    .map(({ meta }) => meta.name)
    .sort()
    .slice(0, MAX_LISTED)
  if (missing.length > 0) {
    refusePrecondition(
      `nodes are not online: ${missing.join(', ')}`,
      `to start without them: keelson cluster start --without ${missing.join()}`,
    )
  }

  const { shutDownAt: _, ...info } = state.cluster.get('info')!
  draft.put('cluster', 'info', info)
  draft.event('Normal', 'ClusterStarted', 'cluster/info', 'VMs start; fencing and rebuilds resume')
  return draft.decision({ name: '' })
}

/**
 * The VMs that a cluster shutdown stops and a cluster start brings back: those that have a node,
 * should be running and are run by an agent, unless their tenant's suspension keeps them stopped.
 */
export function vmsMeantToRun(state: StateView): VirtualMachine[] {
  return [...state.virtualMachines.values()].filter(
    (vm) =>
      vm.status.node !== '' &&
      shouldGuestRun(vm) &&
      isRunByAgent(state, vm) &&
      !hasVmHold(state, vm, 'Suspension'),
  )
}

/** The progress of a shutdown, or undefined if there is none. Offline nodes are not awaited. */
export function shutdownStatus(state: StateView): ClusterShutdown | undefined {
  const requestedAt = state.cluster.get('info')?.shutDownAt
  if (requestedAt === undefined) return undefined

  // A VM's assignment record (`hostItem`) exists until its node confirms that the VM is removed.
  const vms = [...state.table('hostItem').values()]
    .filter(({ kind, node }) => kind === 'machine' && isOnline(state, node))
    .map(({ name, node }) => `vm/${name} is stopping on ${node}`)

  const staysAttached = (volume: Volume, node: string) =>
    !isDetaching(volume) &&
    volume.status.attachments?.some((attachment) => attachment.node === node)

  // Wait for the DRBD Primaries that are due to be demoted, not for those that stay attached.
  const volumes = [...state.volumes.values()].flatMap((volume) =>
    volume.status.replicas
      .filter(({ node, replication }) => replication?.role === 'Primary' && isOnline(state, node))
      .filter(({ node }) => !staysAttached(volume, node))
      .map(({ node }) => `volume/${volume.meta.name} is detaching from ${node}`),
  )

  return { requestedAt, pending: [...vms, ...volumes].slice(0, MAX_LISTED) }
}
