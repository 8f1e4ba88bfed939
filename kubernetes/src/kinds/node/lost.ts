/** Decides whether an unreachable node is safely fenced, and explains the wait in pod events. */
import {
  type Node,
  NodePhase,
  ReplicaRole,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/api'
import { type Cluster, volumeWriterNodes } from '../../cluster/index.ts'

/** Volumes that a node may still write to. */
export function volumesWritableOn(volumes: Iterable<Volume>, host: string): readonly Volume[] {
  return [...volumes].filter((volume) => volumeWriterNodes(volume).includes(host))
}

/** Whether the Keelson node is unreachable. */
export function isUnreachable(host: Node | undefined): boolean {
  return host?.status?.phase === NodePhase.NODE_PHASE_OFFLINE
}

/**
 * Whether an unreachable node has stopped writing to shared data: it is confirmed off, or DRBD
 * quorum proves it for each volume used there.
 */
export async function isFenced(
  { api, virtualMachines }: Cluster,
  host: Node,
  used: readonly Volume[],
  wasFenced: boolean,
): Promise<boolean> {
  if (host.status?.confirmedOff) return true

  const name = host.meta!.name
  const shared = used.flatMap(({ meta, status }) => {
    const other = status!.replicas.find(
      ({ node, role }) => node !== name && role === ReplicaRole.REPLICA_ROLE_DISKFUL,
    )

    return other ? [{ volume: meta!.name, node: other.node }] : []
  })

  const vms = [...virtualMachines.all().values()].filter((vm) =>
    shared.some(({ volume }) => writesTo(vm, volume)),
  )
  if (!wasFenced && awaitsFailover(vms, name)) return false

  for (const { node, volume } of shared) {
    // The disk of a VM can be attached only on the VM's node, whatever its quorum.
    const probe = vms.some((vm) => writesTo(vm, volume))
      ? api.volumes.detachVolume({ volume, node: name, dryRun: true })
      : api.volumes.attachVolume({ volume, node, dryRun: true })
    if (!(await isFree(probe))) return false
  }

  return shared.length > 0
}

function writesTo({ spec, status }: VirtualMachine, volume: string): boolean {
  return status!.disks.some(
    (disk, index) => disk.volume === volume && !spec!.disks[index]?.readOnly,
  )
}

/**
 * Whether the node's guests may not have self-fenced yet. The coordinator's first failover ends the
 * wait, so that a VM that is pinned or fits nowhere does not hold up the others.
 */
function awaitsFailover(vms: readonly VirtualMachine[], host: string): boolean {
  const guests = vms.filter(({ status }) => (status!.engine?.node || status!.node) === host)
  return guests.length > 0 && guests.every(({ status }) => status!.node === host)
}

async function isFree(attached: Promise<unknown>): Promise<boolean> {
  return attached.then(
    () => true,
    () => false,
  )
}

/** The event message for a pod that waits for an unreachable node. */
export function fencingWaitMessage(host: Node, volumes: readonly string[]): string {
  const { name } = host.meta!
  const since = host.status?.offlineSince?.toISOString().slice(0, 19)
  return (
    `node ${name} has been unreachable since ${since}Z and may still write to ` +
    `${volumes.join(', ')}. If it is powered off, run: keelson node confirm-off ${name}`
  )
}
