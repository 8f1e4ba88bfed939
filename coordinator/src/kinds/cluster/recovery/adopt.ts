/** Updates the record of a VM to the node, volumes and addresses that it was found with. */

import { overlaps, parseIpAddress } from '@keelson/shared/ip'
import { contentUidOf, type Replica, type Volume } from '@keelson/shared/model'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { assignableRanges } from '../../networks/network/subnets.ts'
import { newReplica } from '../../storage/replica/allocation.ts'
import { withoutUnrecordedWriter } from '../../storage/replica/unrecorded-writers.ts'
import { putVolume, withStatus } from '../../storage/replica/volume-record.ts'
import { isReplicated } from '../../storage/volume/attach.ts'
import { LIBVIRT } from '../../vms/vm/libvirt.ts'
import { endMigration } from '../../vms/vm/migration.ts'
import { tryPlaceVmOnNode, withPlacement } from '../../vms/vm/place.ts'
import { reservationFromSpec } from '../../vms/vm/reservation.ts'
import type { FoundVm } from './found.ts'
import { recordOnNode } from './nodes.ts'

/**
 * Returns the VM's record placed on the node where the VM was found, and attaches its replicated
 * volumes there. Returns undefined and writes nothing if any volume is not usable on that node.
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

  for (const volume of volumes.filter(isReplicated)) {
    // A diskless client has no data of its own, and is now recorded as a replica.
    const isClient = found.clients.some(({ volumeUid }) => volumeUid === contentUidOf(volume))
    const recorded = isClient ? withoutUnrecordedWriter(volume, node) : volume

    putVolume(draft, withStatus(recorded, { attachments: [{ node, attachedAt: stamp.now }] }))
    for (const replica of volume.status.replicas) draft.touchNode(replica.node)
  }

  const migrationResult = before.status.targetNode === node ? 'Succeeded' : 'Failed'
  const ended = endMigration(draft, before, migrationResult, `found on ${node}`)
  const { spec, status } = ended

  // A VM that the backup has as halted was started since. The exception is a reinstall or rescue,
  // which halts the VM to switch its disks and then starts it again itself.
  const wasStarted = spec.runPolicy === 'Halted' && !before.bootChange?.halted
  const phase = found.claim === 'Running' ? 'Running' : 'Starting'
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

  const placement = tryPlaceVmOnNode(state, vm, node) ?? {
    node,
    reserved: reservationFromSpec(state, vm),
    standbyNode: '',
  }

  return withPlacement(state, vm, placement, stamp.now)
}

/**
 * Returns the volume if it has a usable replica on the node. A diskless client that the node got
 * after the backup is added, unless its DRBD node ID, minor or port is taken.
 */
function usableOn(
  state: StateView,
  volume: Volume | undefined,
  node: string,
  { clients }: FoundVm,
): Volume | undefined {
  if (!volume || volume.status.rollback) return undefined

  const { replicas } = volume.status
  const local = replicas.find((replica) => replica.node === node)
  if (local) return local.phase === 'Deleting' ? undefined : volume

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

  const blank = newReplica(state, { node, pool: '' }, drbdNodeId)
  const client: Replica = { ...blank, role: 'Diskless', drbdMinor, drbdPort }
  return withStatus(volume, { replicas: [...replicas, client] })
}

/** The VM with the addresses that its interfaces have now, where the network can assign them. */
export function withFoundAddresses(state: StateView, vm: VmRecord, { ports }: FoundVm): VmRecord {
  const changed = new Map<string, readonly string[]>()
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
      changed.set(name, port.addresses)
    }
  }

  const update = <T extends { readonly name: string }>(nic: T): T =>
    changed.has(nic.name) ? { ...nic, ipAddresses: changed.get(nic.name) } : nic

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
