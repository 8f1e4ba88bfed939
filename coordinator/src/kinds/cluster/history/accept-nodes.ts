/** The first and the last step of an acceptance on a node that is ahead, or may be. */
import {
  contentUidOf,
  type DesiredState,
  isDiskful,
  type StateDifference,
} from '@keelson/shared/model'
import { validFields } from '@keelson/shared/node-items'
import type { Draft, NodeRecord, StateView } from '../../../state/index.ts'
import type { Survey } from './survey.ts'

/** Enough for a ledger and an archive, twice. */
const KEPT_POSITIONS = 4
/** Beyond these, the reports of the pools have to do. */
const KEPT_NAMES = 1_000

/** Continues after the numbers that the node has seen, and lists what only the node knows of. */
export function prepareNode(
  draft: Draft,
  survey: Survey,
  name: string,
): readonly StateDifference[] {
  const { state } = draft
  const node = draft.get('node', name)!
  const orders = survey.reports.get(name)?.orders

  // Epochs derive from the generation, so no report on an order of the lost history is fresh.
  const generation = Math.max(state.generations.get(name)?.generation ?? 0, orders?.generation ?? 0)
  draft.put('generation', name, { generation: generation + 1 })

  const minors = orders?.replicas.flatMap(({ drbdMinor }) => drbdMinor ?? []) ?? []
  const lowestDrbdMinor = Math.max(node.lowestDrbdMinor ?? 0, ...minors.map((minor) => minor + 1))

  // The later steps remove the other causes of the hold, which has to outlast them.
  const mark = survey.isStateOld && { awaitsReport: true as const }
  draft.put('node', name, { ...node, ...mark, ...(lowestDrbdMinor > 0 && { lowestDrbdMinor }) })

  return orders ? [...unknownStorage(state, orders), ...unknownNetworking(state, orders)] : []
}

function unknownStorage(state: StateView, orders: DesiredState): StateDifference[] {
  const { node, pools, replicas, snapshots } = orders
  const poolUids = [...state.nodeIndex.poolsOn(node)].map((id) => state.pools.get(id)!.meta.uid)
  const snapshotUids = new Set(
    [...state.nodeIndex.snapshotsOn(node)].map((id) => state.snapshots.get(id)!.meta.uid),
  )

  const subjects = [
    ...pools
      .filter(({ intent, uid }) => intent === 'Present' && !poolUids.includes(uid))
      .map(({ name }) => `pool/${node}/${name}`),
    ...replicas
      .filter((one) => one.intent === 'Present' && isDiskful(one))
      .filter(({ volumeUid }) => state.nodeIndex.volumeByUid(volumeUid) === undefined)
      .map(({ alias, volume }) => `volume/${alias ?? volume}`),
    ...snapshots
      .filter(({ intent, uid }) => intent === 'Present' && !snapshotUids.has(uid))
      .map(({ name }) => `snapshot/${name}`),
  ]

  const found = `${node} has data of it that the cluster state lacks`
  return subjects.map((subject) => ({ subject, found, outcome: 'it stays there as foreign data' }))
}

function unknownNetworking(state: StateView, { items = [] }: DesiredState): StateDifference[] {
  const networks = state.table('network').sortedIds()
  const isAssigned = (address: string): boolean =>
    networks.some((network) => state.plugged.of(network).addresses.has(address))

  const records = [...state.table('network').values(), ...state.table('router').values()]
  const uids = new Set(records.map(({ meta }) => meta.uid))
  const found = 'the cluster state lacks it'

  return items.flatMap(({ intent, kind, spec, uid }) => {
    if (intent !== 'Present' || (kind !== 'network' && kind !== 'router')) return []

    const { addresses = [], name = uid } = validFields(kind, 'summary', spec)
    const lost = uids.has(uid) ? [] : [{ subject: `${kind}/${name}`, found, outcome: 'it stops' }]
    const freed = addresses
      .filter((address) => !isAssigned(address))
      .map((address) => ({
        subject: `address/${address}`,
        found: `router ${name} has it, but the cluster state does not`,
        outcome: 'it stops working, and can be assigned to any tenant',
      }))

    return [...lost, ...freed]
  })
}

/** Gives up what the node has seen. A node that is off is compared when it returns. */
export function releaseNode(
  draft: Draft,
  survey: Survey,
  name: string,
): readonly StateDifference[] {
  const {
    ahead,
    awaitsReport: _awaited,
    missedRestore: _missed,
    protectedData: _protected,
    unmanagedVms: _unmanaged,
    ...node
  } = draft.get('node', name)!

  const isAbsent = survey.absent.has(name)
  const givenUp = [...(node.givenUp ?? []), ...(ahead?.positions ?? [])].slice(-KEPT_POSITIONS)
  const released: NodeRecord = isAbsent ? { ...node, missedRestore: true } : { ...node, givenUp }
  const left = namesLeftBehind(draft.state, survey.reports.get(name)?.orders)
  const foreignNames = [...new Set([...(node.foreignNames ?? []), ...left])].slice(-KEPT_NAMES)
  draft.put('node', name, { ...released, ...(foreignNames.length > 0 && { foreignNames }) })

  const message = isAbsent ? 'the cluster continues without it' : 'it takes orders again'
  draft.event('Warning', 'HoldEnded', `node/${name}`, message)
  return []
}

/** A node keeps the devices of which its orders say nothing any more. */
function namesLeftBehind(state: StateView, orders: DesiredState | undefined): string[] {
  if (!orders) return []

  const recorded = new Set(
    [...state.nodeIndex.volumesOn(orders.node)].map((id) => contentUidOf(state.volumes.get(id)!)),
  )

  return orders.replicas.flatMap(({ volume, volumeUid }) => (recorded.has(volumeUid) ? [] : volume))
}
