/** Reads a node's first report after a restore. */

import type { DesiredItem, DesiredReplica, ObjectMeta, ObservedState } from '@keelson/shared/model'
import { specField, type VmState, validFields } from '@keelson/shared/node-items'
import type { ReadonlyTable, StateView } from '../../../state/index.ts'
import { type AssignedResource, assignmentRecordId } from '../../common/assignment.ts'
import { hasOtherDevices } from './found-guest.ts'

/** A VM's interface in a network that exists in the restored state. */
export interface FoundPort {
  readonly id: string
  readonly network: string
  readonly addresses: readonly string[]
}

/** A VM that a node reports after a restore. */
export interface FoundVm {
  readonly uid: string
  /** Empty if it is not known. */
  readonly name: string
  /**
   * Assigned: the VM is not running, and its assignment to the node may be outdated.
   * InTransit: the VM is migrating or stopping.
   */
  readonly claim: 'Running' | 'Assigned' | 'InTransit'
  /** The number of requested starts, as the node has saved it. */
  readonly starts: number
  /** Whether the VM's disks or interfaces differ from its restored record. */
  readonly hasOtherDevices?: boolean
  readonly ports: readonly FoundPort[]
  /** The node's diskless replicas of the VM's volumes. */
  readonly clients: readonly DesiredReplica[]
}

/** The resources that a node reports, compared with the restored records. */
export interface FoundOnNode {
  readonly vms: readonly FoundVm[]
  /** VMs that the records assign to the node, but that the node no longer has. */
  readonly missing: readonly string[]
  /** Networks and routers that have a record. */
  readonly networkItems: readonly (AssignedResource & { readonly uid: string })[]
  /** Segment IDs of the node's networks that have no record. */
  readonly segments: readonly number[]
}

const GUEST_STATES: Readonly<Partial<Record<VmState, FoundVm['claim']>>> = {
  Running: 'Running',
  Arriving: 'InTransit',
  Migrating: 'InTransit',
  Stopping: 'InTransit',
}

/**
 * Compares a node's first full report after a cluster restore with the restored records. Returns
 * the VMs on the node, the VMs that should be there but are `missing`, the node's known networks
 * and routers, and the segment IDs of its networks that have no record.
 */
export function findOnNode(state: StateView, node: string, observed: ObservedState): FoundOnNode {
  // `stored` has the specs of the last desired state that the node saved, and `reported` has the
  // current status of its items. An item in either list counts as present.
  const stored = observed.stored?.items ?? []
  const reported = (observed.items ?? []).filter(({ phase }) => phase !== 'Absent')
  const uidsOf = (kind: string) =>
    new Set([...stored, ...reported].flatMap((item) => (item.kind === kind ? item.uid : [])))

  const networks = namesByUid(state.table('network'), uidsOf('network'))
  const routers = namesByUid(state.table('router'), uidsOf('router'))
  const vmUids = uidsOf('machine')
  const vmNames = namesByUid(state.virtualMachines, vmUids, state.nodeIndex.vmsOn(node))
  const ports = stored.flatMap((item) => portOf(item, networks))

  const vms = [...vmUids].map((uid) =>
    describeFoundVm(state, node, observed, { uid, recordedName: vmNames.get(uid), ports }),
  )

  return {
    vms,
    missing: missingVms(state, node, vmUids),
    networkItems: [
      ...[...networks].map(([uid, name]) => ({ kind: 'network' as const, name, uid })),
      ...[...routers].map(([uid, name]) => ({ kind: 'router' as const, name, uid })),
    ],
    segments: stored
      .filter(({ kind, uid }) => kind === 'network' && !networks.has(uid))
      .flatMap(({ spec }) => specField('network', spec, 'key') ?? []),
  }
}

/** Identifies a VM in a node's report. */
interface VmLookup {
  readonly uid: string
  /** Undefined if no restored record has the UID. */
  readonly recordedName: string | undefined
  /** The ports of all VMs on the node. */
  readonly ports: readonly FoundPort[]
}

/**
 * Describes a VM that a node reports after a cluster restore, from the spec that the node has saved
 * and the guest's current status. Either may be missing, in which case defaults apply.
 */
function describeFoundVm(
  state: StateView,
  node: string,
  observed: ObservedState,
  { ports, recordedName, uid }: VmLookup,
): FoundVm {
  const savedItem = observed.stored?.items?.find((item) => item.uid === uid)
  const reportedItem = observed.items?.find((item) => item.phase !== 'Absent' && item.uid === uid)
  const spec = validFields('machine', 'summary', savedItem?.spec)
  const status = validFields('machine', 'status', reportedItem?.status)

  const record = state.virtualMachines.get(recordedName ?? '')
  const guestState = (status.state && GUEST_STATES[status.state]) ?? 'Assigned'
  const requestedStartCount = spec.starts ?? 0

  // The agent's summary of its saved state lists only diskless replicas.
  const disklessReplicas = observed.stored?.replicas ?? []
  const devicesDifferFromRecord = record !== undefined && hasOtherDevices(state, record, node, spec)

  return {
    uid,
    hasOtherDevices: devicesDifferFromRecord,
    name: recordedName ?? spec.name ?? '',
    claim: guestState,
    starts: requestedStartCount,
    // A network port's ID is "<VM UID>-<interface name>".
    ports: ports.filter(({ id }) => id.startsWith(`${uid}-`)),
    clients: disklessReplicas.filter(({ volume }) => spec.volumes?.includes(volume)),
  }
}

/** The names of the VMs that the records assign to the node, but that were not found there. */
function missingVms(state: StateView, node: string, foundUids: ReadonlySet<string>): string[] {
  return [...state.nodeIndex.vmsOn(node)].filter((name) => {
    const assignmentId = assignmentRecordId(node, { kind: 'machine', name })
    const assignment = state.table('hostItem').get(assignmentId)
    return assignment !== undefined && !foundUids.has(assignment.uid)
  })
}

/**
 * If the item is a VM port in a known network, returns it as a one-element list, and otherwise an
 * empty list. `networks` maps the UIDs of the known networks to their names.
 */
function portOf(
  { kind, spec, uid }: DesiredItem,
  networks: ReadonlyMap<string, string>,
): FoundPort[] {
  const { addresses = [], network: networkUid = '' } = validFields('port', 'spec', spec)
  const network = networks.get(networkUid)
  return kind === 'port' && network !== undefined ? [{ id: uid, network, addresses }] : []
}

/** Maps UIDs to record names. Tries the `likely` names first, and scans the table for the rest. */
function namesByUid(
  table: ReadonlyTable<{ readonly meta: ObjectMeta }>,
  uids: ReadonlySet<string>,
  likely: Iterable<string> = [],
): ReadonlyMap<string, string> {
  const names = new Map<string, string>()
  for (const candidates of [likely, table.sortedIds()]) {
    for (const name of candidates) {
      if (names.size === uids.size) return names

      const { uid } = table.get(name)!.meta
      if (uids.has(uid)) names.set(uid, name)
    }
  }

  return names
}
