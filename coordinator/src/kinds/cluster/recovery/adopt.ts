/** Updates the record of a VM to the node, volumes and addresses that it was found with. */

import { overlaps, parseIpAddress } from '@keelson/shared/ip'
import { contentUidOf, type Replica, type Volume } from '@keelson/shared/model'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { assignableRanges } from '../../networks/network/subnets.ts'
import { newReplica } from '../../storage/replica/allocation.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { withoutUnrecordedWriter } from '../../storage/replica/unrecorded-writers.ts'
import { putVolume } from '../../storage/replica/volume-record.ts'
import { isReplicated } from '../../storage/volume/attach.ts'
import { LIBVIRT } from '../../vms/vm/libvirt.ts'
import { endMigration } from '../../vms/vm/migration.ts'
import { tryPlaceVmOnNode, withPlacement } from '../../vms/vm/place.ts'
import { reservationFromSpec } from '../../vms/vm/reservation.ts'
import type { FoundVm } from './found.ts'
import { recordOnNode } from './nodes.ts'

/**
 * Handles a VM that, after a cluster restore, is found on another node than the backup says.
 * Attaches the VM's replicated volumes on that node, and returns the VM's record placed there, for
 * the caller to store. Returns undefined and writes nothing if any volume is not usable on the
 * node.
 */
export function relocateVmRecord(
  draft: Draft,
  before: VmRecord,
  node: string,
  found: FoundVm,
): VmRecord | undefined {
  const { stamp, state } = draft
  const { name, uid } = before.meta
  const volumes = before.status.disks.map(({ volume }) =>
    usableOn(state, draft.get('volume', volume), node, found),
  )
  if (!volumes.every((volume) => volume !== undefined)) return undefined

  for (const volume of volumes.filter(isReplicated)) attachWhereFound(draft, volume, node, found)

  // End any migration that was running at the time of the backup.
  const migrationResult = before.status.targetNode === node ? 'Succeeded' : 'Failed'
  const ended = endMigration(draft, before, migrationResult, `found on ${node}`)
  const { spec, status } = ended

  // If the backup has the VM as Halted, a user must have started it since, so the run policy is
  // updated. The exception is a reinstall or rescue, which halts and restarts the VM by itself.
  const wasStarted = spec.runPolicy === 'Halted' && !before.bootChange?.halted
  const guestState = found.claim
  const phase = guestState === 'Running' ? 'Running' : 'Starting'
  const vm: VmRecord = {
    ...ended,
    spec: wasStarted ? { ...spec, runPolicy: 'Always' } : spec,
    status: { ...status, engine: { name: LIBVIRT, phase, node, message: '', addresses: [] } },
  }

  recordOnNode(draft, { kind: 'machine', name, node, uid, isLeaving: false })

  const stateInBackup = status.node === '' ? 'stopped' : `on ${status.node}`
  draft.event(
    'Warning',
    'VirtualMachineFound',
    `vm/${name}`,
    `on ${node}; the backup had it ${stateInBackup}`,
  )

  // The VM is on the node already, so it is recorded there even if the scheduler would refuse.
  const placement = tryPlaceVmOnNode(state, vm, node) ?? {
    node,
    reserved: reservationFromSpec(state, vm),
    standbyNode: '',
  }

  return withPlacement(state, vm, placement, stamp.now)
}

/** Records a volume as attached only on the node where its VM was found after a cluster restore. */
function attachWhereFound(draft: Draft, volume: Volume, node: string, found: FoundVm): void {
  // The node may be flagged as having writes that the backup does not know of. A diskless client
  // has no data of its own and is now a recorded replica, so its flag is cleared.
  const isDisklessClient = found.clients.some(({ volumeUid }) => volumeUid === contentUidOf(volume))
  const recorded = isDisklessClient ? withoutUnrecordedWriter(volume, node) : volume

  putVolume(draft, withStatus(recorded, { attachments: [{ node, attachedAt: draft.stamp.now }] }))
  for (const replica of volume.status.replicas) draft.touchNode(replica.node)
}

/**
 * Returns the volume's record if a VM that was found on `node` after a cluster restore can use the
 * volume there, and otherwise undefined. If the record has no replica on the node, the result
 * includes the diskless client that the node reports.
 */
function usableOn(
  state: StateView,
  volume: Volume | undefined,
  node: string,
  { clients }: FoundVm,
): Volume | undefined {
  if (!volume || volume.status.rollback) return undefined

  const { replicas } = volume.status
  const localReplica = replicas.find((replica) => replica.node === node)
  if (localReplica) return localReplica.phase === 'Deleting' ? undefined : volume

  return withReportedClient(state, volume, node, clients)
}

/**
 * Returns the restored volume with the diskless DRBD client that `node` got after the backup.
 * Returns undefined if the node reports no such client, or if its node ID, minor or port is taken.
 */
function withReportedClient(
  state: StateView,
  volume: Volume,
  node: string,
  clients: FoundVm['clients'],
): Volume | undefined {
  const { replicas } = volume.status
  const { drbdMinor, drbdNodeId, drbdPort } =
    clients.find(({ volumeUid }) => volumeUid === contentUidOf(volume)) ?? {}
  if (drbdMinor === undefined || drbdNodeId === undefined || drbdPort === undefined) {
    return undefined
  }

  const isTaken =
    replicas.some((replica) => replica.drbdNodeId === drbdNodeId) ||
    state.nodeIndex.minorsOn(node).has(drbdMinor) ||
    state.nodeIndex.portsOn(node).has(drbdPort)
  if (isTaken || !isReplicated(volume)) return undefined

  // A diskless client has no pool. It keeps the minor and port that it already uses on the node.
  const defaults = newReplica(state, { node, pool: '' }, drbdNodeId)
  const client: Replica = { ...defaults, role: 'Diskless', drbdMinor, drbdPort }
  return withStatus(volume, { replicas: [...replicas, client] })
}

/**
 * Returns a restored VM record with the IP addresses that the VM's node reports for its interfaces.
 * An interface is updated only if it has gained addresses since the backup, and all of those are
 * free in its network.
 */
export function withFoundAddresses(state: StateView, vm: VmRecord, { ports }: FoundVm): VmRecord {
  const addressesByInterface = new Map<string, readonly string[]>()
  for (const { ipAddresses, name, network } of vm.status.interfaces) {
    const port = ports.find(
      (candidate) => candidate.id === `${vm.meta.uid}-${name}` && candidate.network === network,
    )

    const added = port?.addresses.filter((address) => !ipAddresses.includes(address)) ?? []
    if (
      port &&
      added.length > 0 &&
      added.every((address) => isAddressFree(state, network, address))
    ) {
      addressesByInterface.set(name, port.addresses)
    }
  }

  const update = <T extends { readonly name: string }>(nic: T): T =>
    addressesByInterface.has(nic.name)
      ? { ...nic, ipAddresses: addressesByInterface.get(nic.name) }
      : nic

  return {
    ...vm,
    spec: { ...vm.spec, interfaces: vm.spec.interfaces.map(update) },
    status: { ...vm.status, interfaces: vm.status.interfaces.map(update) },
  }
}

function isAddressFree(state: StateView, network: string, address: string): boolean {
  const ranges = state.table('network').get(network)!.spec.subnets.flatMap(assignableRanges)
  const isAssignable = ranges.some((range) => overlaps(range, parseIpAddress(address)!))
  return isAssignable && !state.plugged.of(network).addresses.has(address)
}
