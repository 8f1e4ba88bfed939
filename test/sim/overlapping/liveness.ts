/** What must work again: first while one node stays broken, and then with every fault repaired. */

import {
  contentUidOf,
  isDiskful,
  storageNameOf,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { checkDesiredStates, checkMoments, checkSnapshotCopies, lacksOnlyNodes } from '../checks.ts'
import type { Cluster } from '../cluster.ts'
import { isSameContent } from '../copies.ts'
import { findDevice, volumesOn } from '../devices.ts'
import { missingWrites } from '../journal.ts'
import { isInRemoteClass } from '../local-access.ts'
import { hasOnlyCopy, mayHaveOnlyCopy, needsFencing } from '../waits.ts'
import type { World } from '../world.ts'

type Waiter = VirtualMachine | Volume

const REMEDY = /keelson \w|\b(bring|reconnect|restore) /

/**
 * With one node broken, each VM and each attached volume must write, unless it needs that node and
 * says so. With `mayAwaitProof`, a doubt that the record leaves is need enough.
 */
export function checkFailover(
  cluster: Cluster,
  broken: string,
  { mayAwaitProof = false } = {},
): string[] {
  const { world } = cluster
  if (!world.state()) return ['no coordinator serves']

  const namesNode = (waiter: Waiter): boolean =>
    messagesOf(waiter).some((message) => new RegExp(`\\b${broken}\\b`).test(message))

  const namesRemedy = (waiter: Waiter): boolean =>
    namesNode(waiter) && messagesOf(waiter).some((message) => REMEDY.test(message))

  // The record of a diskless writer never goes away, so its doubt needs no earlier fault.
  const mayWait = (volume: Volume): boolean =>
    hasOnlyCopy(world, volume, broken) ||
    ((mayAwaitProof || hasRemoteWriter(world, volume)) && mayHaveOnlyCopy(world, volume, broken))

  function checkVm(vm: VirtualMachine): string[] {
    const { conditions } = vm.status
    if (conditions.some(({ status, type }) => type === 'Ready' && status === 'True')) {
      return [`false status: ${vm.meta.name} is Ready but does not write`]
    }

    const situation = `with only ${broken} broken, ${describeVm(vm)}`
    if (!disksOf(cluster, vm).some(mayWait)) return [`no failover: ${situation}`]

    return namesRemedy(vm) ? [] : [`unexplained wait: ${situation}`]
  }

  function checkAttachment({ node, volume }: Attached): string[] {
    const situation = `with only ${broken} broken, ${describeAttachment({ node, volume })}`
    const asksForFencing = namesFencing(volume, broken) && needsFencing(world, volume, broken)
    const isPromoted = deviceOf(cluster, { node, volume })?.isWritable()

    // Unlike a VM, an application cannot be moved away from the broken node.
    const isAccepted = node === broken || mayWait(volume) || (asksForFencing && !isPromoted)
    if (!isAccepted) return [`frozen writer: ${situation}`]

    const isExplained = node === broken ? namesNode(volume) : namesRemedy(volume)
    return isExplained ? [] : [`unexplained wait: ${situation}`]
  }

  return [
    ...idleVms(cluster).flatMap(checkVm),
    ...idleAttachments(cluster).flatMap(checkAttachment),
  ]
}

/**
 * A node that could write without its peers cannot be outvoted. If only such VMs are down without
 * needing its data, and they ask for it, the administrator fences the node. They must then run.
 */
export async function fenceIfRequired(run: Cluster, broken: string): Promise<void> {
  const { world } = run
  if (!world.state()) return

  const mayWait = (volume: Volume): boolean =>
    hasOnlyCopy(world, volume, broken) || mayHaveOnlyCopy(world, volume, broken)

  // A guest that hangs on a healthy node needs a grant, and nobody's fencing. But the source of its
  // migration is a second writer until it has let go of the disks.
  const isWriter = (volume: Volume): boolean =>
    run.host(broken).promotions.mayBePrimary(contentUidOf(volume))

  const awaitsFencing = (vm: VirtualMachine): boolean =>
    namesFencing(vm, broken) &&
    (run.guestsOf(vm.meta.name).every((node) => node === broken) ||
      disksOf(run, vm).some(isWriter)) &&
    disksOf(run, vm).some((volume) => needsFencing(world, volume, broken))

  const down = idleVms(run).filter((vm) => !disksOf(run, vm).some(mayWait))
  if (down.length === 0 || !down.every(awaitsFencing)) return

  run.faults.powerOff(broken)
  await run.admin.send('ConfirmNodeOff', { node: broken, why: 'powered off by hand' })
}

function hasRemoteWriter(world: World, volume: Volume): boolean {
  const { soleCopies = [] } = volume.status
  return isInRemoteClass(world, volume) && soleCopies.some(({ remote }) => remote)
}

function namesFencing(waiter: Waiter, node: string): boolean {
  return messagesOf(waiter).some((message) => message.includes(`confirm-off ${node}`))
}

/** Without faults, VMs run, operations end, and all replicas are equal and complete. */
export function checkRepaired(run: Cluster): string[] {
  const state = run.world.state()
  if (!state) return ['no coordinator serves']

  return [
    ...[...state.volumes.values()].flatMap((volume) => checkVolume(run, volume)),
    ...idleVms(run).map((vm) => `VM down: ${describeVm(vm)}`),
    ...idleAttachments(run).map((one) => `frozen writer: ${describeAttachment(one)}`),
    ...state
      .runningOperations()
      .map(
        ({ kind, subject, waiting }) =>
          `operation hangs: ${kind} of ${subject} needs ${waiting?.reason}`,
      ),
    ...checkDesiredStates(run.world),
    ...checkMoments(run.world),
    ...checkSnapshotCopies(run.world),
  ]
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

  const [retired] = status.retiredNodes ?? []
  if (retired) return [`replica stays: ${meta.name} still lists ${retired} as retired`]

  // A grant that never ended would excuse every later wait. DRBD cannot keep a single replica, a
  // diskless writer or a writer beside a diskless member from writing to one disk.
  const grant = status.soleCopies?.find(({ remote }) => !remote)
  if (grant && status.replicas.length >= 2 && status.replicas.every(isDiskful)) {
    return [`sole copy stays: ${meta.name} is Ready, but lists ${grant.node} as ${grant.stage}`]
  }

  const uid = contentUidOf(volume)
  const history = world.journal.find(uid)
  const copies = status.replicas.filter(isDiskful).map(({ node }) => ({
    node,
    content: volumesOn(host(node)).find((one) => one.uid === uid)?.content,
  }))

  return copies.flatMap(({ content, node }) => {
    if (!content || (history && missingWrites(history, content).length > 0)) {
      return `stale replica: ${meta.name} is Ready, but ${node} lacks writes`
    }

    // A write that was never acknowledged may be kept or undone, but not on some replicas only.
    const first = copies[0]!
    return isSameContent(content, first.content ?? content)
      ? []
      : `different replicas: ${meta.name} is Ready, but ${node} and ${first.node} differ`
  })
}

interface Attached {
  readonly volume: Volume
  readonly node: string
}

/** The attachments on which a write would not complete, except those of VMs and handovers. */
function idleAttachments(cluster: Cluster): Attached[] {
  const { nodeIndex, volumes } = cluster.world.state()!
  return [...volumes.values()]
    .filter(({ meta }) => nodeIndex.vmsOf(meta.name).size === 0 && !meta.deletionRequestedAt)
    .flatMap((volume) =>
      (volume.status.attachments ?? [])
        .filter(({ expiresAt }) => expiresAt === undefined)
        .map(({ node }) => ({ volume, node })),
    )
    .filter((attached) => !deviceOf(cluster, attached)?.acceptsWrites())
}

function deviceOf({ host }: Cluster, { node, volume }: Attached) {
  return findDevice(host(node), storageNameOf(volume))
}

function disksOf({ world }: Cluster, { status }: VirtualMachine): Volume[] {
  return status.disks.flatMap(({ volume }) => world.state()!.volumes.get(volume) ?? [])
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

function messagesOf({ status }: Waiter): string[] {
  const parts = [...status.conditions, ...('replicas' in status ? status.replicas : [])]
  return parts.flatMap(({ message }) => message || [])
}

function describeVm(vm: VirtualMachine): string {
  const { node, phase } = vm.status
  return `${vm.meta.name} is ${phase} on ${node || 'no node'} (${messagesOf(vm).join('; ')})`
}

function describeAttachment({ node, volume }: Attached): string {
  return `${volume.meta.name} takes no writes on ${node} (${messagesOf(volume).join('; ')})`
}
