/** What must work again: first while one node stays broken, and then with every fault repaired. */

import { membershipOf, type StateView } from '@keelson/coordinator/state'
import { contentUidOf, isDiskful, type VirtualMachine, type Volume } from '@keelson/shared/model'
import { keptQuorumAlone } from '../../../coordinator/src/kinds/storage/replica/possible-writers.ts'
import {
  dataReplicas,
  isCurrent,
} from '../../../coordinator/src/kinds/storage/replica/preconditions.ts'
import { checkMoments, checkSnapshotCopies, lacksOnlyNodes } from '../checks.ts'
import type { Cluster } from '../cluster.ts'
import { volumesOn } from '../devices.ts'
import type { SimulatedHost } from '../host.ts'
import { missingWrites } from '../journal.ts'
import { copiesOf } from '../safety.ts'
import type { Run } from './run.ts'

/** Each VM whose disks are usable without the broken node must run, and no status may lie. */
export function checkMajority(run: Run, broken: string, { mayAwaitProof = false } = {}): string[] {
  const state = run.world.state()
  if (!state) return ['no coordinator serves']

  return idleVms(run).flatMap((vm) => {
    const { conditions } = vm.status
    if (conditions.some(({ status, type }) => type === 'Ready' && status === 'True')) {
      return `false status: ${vm.meta.name} is Ready but does not write`
    }

    return canRun(run, vm, broken) && !(mayAwaitProof && awaitsEvidence(state, vm, broken))
      ? `no failover: with only ${broken} broken, ${describeVm(vm)}`
      : []
  })
}

/**
 * A node that may write without its peers cannot be outvoted. If only such VMs are still down,
 * and they ask for it, the administrator fences the node. They must then run like any other.
 */
export async function fenceIfRequired(run: Run, broken: string): Promise<void> {
  const state = run.world.state()
  if (!state) return

  function mayWriteAlone(volume: Volume): boolean {
    const writer = volume.status.writers?.find(({ node }) => node === broken)
    if (writer && keptQuorumAlone(volume, writer)) return true

    return [membershipOf(state!, volume), ...(writer?.memberships ?? [])].some(
      (one) => !one.hasQuorum,
    )
  }

  const needsFencing = ({ status }: VirtualMachine): boolean =>
    status.conditions.some(({ message }) => message.includes(`confirm-off ${broken}`)) &&
    status.disks.some(({ volume }) => mayWriteAlone(state.volumes.get(volume)!))

  const down = idleVms(run).filter(
    (vm) => canRun(run, vm, broken) && !awaitsEvidence(state, vm, broken),
  )
  if (down.length === 0 || !down.every(needsFencing)) return

  run.faults.powerOff(broken)
  await run.admin.send('ConfirmNodeOff', { node: broken, why: 'powered off by hand' })
}

function canRun(run: Run, { status }: VirtualMachine, broken: string): boolean {
  const { volumes } = run.world.state()!
  return status.disks.every(({ volume }) => hasQuorumWithout(run, volumes.get(volume), broken))
}

/**
 * Replicas can have every write without anyone being able to prove it. Waiting is then correct,
 * provided that the VM's status gives this reason and a remedy.
 */
function awaitsEvidence(state: StateView, { status }: VirtualMachine, broken: string): boolean {
  const isUnproven = status.disks.some(({ volume }) =>
    dataReplicas(state.volumes.get(volume)!).every((one) => one.node === broken || !isCurrent(one)),
  )

  const explanation =
    /(may lack|may have writes|may be outdated).*(keelson|bring|reconnect|restore|resync)/

  return isUnproven && status.conditions.some(({ message }) => explanation.test(message))
}

/** Asks the kernels, because the coordinator's opinion is what is being tested. */
function hasQuorumWithout({ world }: Run, volume: Volume | undefined, broken: string): boolean {
  const uid = volume && contentUidOf(volume)
  const history = world.journal.find(uid ?? '')
  const hasAllWrites = (host: SimulatedHost): boolean =>
    !history ||
    copiesOf(history, [host]).some(({ content }) => missingWrites(history, content).length === 0)

  const resources = world.hosts
    .filter((host) => host.name !== broken && hasAllWrites(host))
    .flatMap(({ replicated }) => replicated.list().filter((resource) => resource.uid === uid))

  // DRBD also reports quorum when it is turned off, as it is with fewer than three voters.
  const voters = volume?.status.replicas.filter(
    ({ node, phase, role }) => node !== broken && role !== 'Diskless' && phase !== 'Deleting',
  )

  return (
    (voters?.length ?? 0) >= 2 &&
    resources.some(({ disk, quorum }) => quorum && disk === 'UpToDate')
  )
}

/** Without faults, VMs run, operations end, and each replica has every acknowledged write. */
export function checkRepaired(run: Cluster): string[] {
  const state = run.world.state()
  if (!state) return ['no coordinator serves']

  return [
    ...[...state.volumes.values()].flatMap((volume) => checkVolume(run, volume)),
    ...idleVms(run).map((vm) => `VM down: ${describeVm(vm)}`),
    ...state
      .runningOperations()
      .map(
        ({ kind, subject, waiting }) =>
          `operation hangs: ${kind} of ${subject} needs ${waiting?.reason}`,
      ),
    ...checkMoments(run.world),
    ...checkSnapshotCopies(run.world),
  ]
}

/** After a restore, each VM whose storage has not changed since the backup must write. */
export function checkRestored(run: Run): string[] {
  if (!run.world.state()) return ['no coordinator serves']

  return idleVms(run)
    .filter(({ meta }) => run.restoredVms?.includes(meta.name))
    .map((vm) => `VM down after the restore: ${describeVm(vm)}`)
}

function checkVolume({ host, world }: Cluster, volume: Volume): string[] {
  const { meta, status } = volume
  if (status.phase !== 'Ready' && !lacksOnlyNodes(world, volume)) {
    const replicas = status.replicas.map(
      ({ message, node, phase }) => `${node} ${phase} ${message}`,
    )

    return [`volume not ready: ${meta.name} is ${status.phase} (${replicas.join('; ')})`]
  }

  const leftover = status.replicas.find(({ phase }) => phase === 'Deleting')
  if (leftover) return [`replica stays: ${meta.name} on ${leftover.node}: ${leftover.message}`]

  const uid = contentUidOf(volume)
  const history = world.journal.find(uid)
  return status.replicas.filter(isDiskful).flatMap(({ node }) => {
    const copy = volumesOn(host(node)).find((one) => one.uid === uid)
    const isComplete = copy && (!history || missingWrites(history, copy.content).length === 0)
    return isComplete ? [] : `stale replica: ${meta.name} is Ready, but ${node} lacks writes`
  })
}

/** The VMs that should run and do not write. */
function idleVms({ isWriting, world }: Cluster): VirtualMachine[] {
  return [...world.state()!.virtualMachines.values()].filter(
    ({ meta, spec }) =>
      spec.runPolicy === 'Always' &&
      meta.deletionRequestedAt === undefined &&
      !isWriting(meta.name),
  )
}

function describeVm({ meta, status }: VirtualMachine): string {
  const messages = status.conditions.flatMap(({ message }) => message || [])
  return `${meta.name} is ${status.phase} on ${status.node || 'no node'} (${messages.join('; ')})`
}
