/** Reports where volumes with local access are not beside their writers, or each other. */
import { isDiskful, type Volume } from '@keelson/shared/model'
import { isScattered, volumesToCheck } from '../../kinds/index.ts'
import {
  commonNodes,
  companionsOf,
  createSelection,
  hasLocalAccess,
  isDisklessWriter,
  replicaNodes,
  type StateView,
} from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

const volumesWithClient = createSelection(({ status }: Volume) => !status.replicas.every(isDiskful))

/** Warnings for diskless writers that predate local access, and for volumes that are apart. */
export function localAccessFindings(state: StateView): readonly FindingGroup[] {
  const commands = { command: 'keelson volume show {}', commandOfMany: 'keelson volume list' }
  return [
    {
      reason: 'DisklessWriter',
      urgency: 'Soon',
      one: 'Volume {} is written on a node without a replica',
      many: '{} volumes are written on nodes without a replica',
      cases: volumesWithClient(state.volumes).flatMap((volume) => disklessWriters(state, volume)),
      ...commands,
    },
    {
      reason: 'VolumesApart',
      urgency: 'Soon',
      one: 'Volume {} shares too few nodes with the volumes that it is used with',
      many: '{} volumes share too few nodes with the volumes that they are used with',
      cases: volumesToCheck(state)
        .filter((volume) => isScattered(state, volume))
        .flatMap((volume) => lackingReplica(state, volume)),
      ...commands,
    },
  ]
}

function disklessWriters(state: StateView, volume: Volume): FindingCase[] {
  const { meta, status } = volume
  const writer = status.attachments?.find(({ node }) => isDisklessWriter(volume, node))?.node
  if (writer === undefined || !hasLocalAccess(state, volume)) return []

  const [vm] = [...state.nodeIndex.vmsOf(meta.name)].sort()
  const [common] = commonNodes([volume, ...companionsOf(state, volume)])
  const node = common ?? replicaNodes(volume)[0]
  const move = vm ? `keelson vm migrate ${vm} --to ${node}` : `restart its user on ${node}`
  const message = `${writer} cannot keep each write on two disks, and a failover needs all replicas; to move to a replica: ${move}`
  return [{ subject: `volume/${meta.name}`, message }]
}

/** Names a move to a node of the companions, which healing makes by itself if it can. */
function lackingReplica(state: StateView, volume: Volume): FindingCase[] {
  const { name } = volume.meta
  const companions = companionsOf(state, volume)
  if ([volume, ...companions].some(({ status }) => status.move)) return []

  const own = replicaNodes(volume)
  const shared = commonNodes([volume, ...companions])
  const toNode = companions.flatMap(replicaNodes).find((node) => !own.includes(node))
  const fromNode = own.find((node) => !shared.includes(node))
  if (toNode === undefined || fromNode === undefined) return []

  const others = companions.map(({ meta }) => meta.name).join(', ')
  const nodes = shared.length === 0 ? 'no node has' : `only ${shared[0]} has`
  const message = `${nodes} both it and ${others}, so a failover has to wait for a copy; to move it: keelson volume replica migrate ${name} --node ${fromNode} --to ${toNode}`
  return [{ subject: `volume/${name}`, message }]
}
