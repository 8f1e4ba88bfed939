/** Finds single causes that can take all replicas of a volume, although their nodes differ. */
import { type PhysicalDisk, type Replica, switchNameOf } from '@keelson/shared/model'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { diskBacksPool, disksOf } from '../../storage/disk/lookup.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import type { Exposure } from './exposures.ts'

/** Drives that get the same writes reach the end of their life together. */
const WORN_PERCENT = 80

/** The replicated volumes with such a cause. Hardware that reports nothing counts as different. */
export function findCommonCauses(state: StateView): readonly Exposure[] {
  const switches = new Map(state.nodes.sortedIds().map((node) => [node, onlySwitchOf(state, node)]))
  const wornDrives = new Map(state.pools.sortedIds().map((id) => [id, wornDrivesOf(state, id)]))

  return [...state.volumes.values()].flatMap((volume) => {
    const { deletionRequestedAt, name } = volume.meta
    const replicas = dataReplicas(volume)
    if (replicas.length < 2 || isImageCopy(name) || deletionRequestedAt !== undefined) return []

    const subject = `volume/${name}`
    const shared = (valuesOf: (replica: Replica) => readonly string[] | undefined): string[] =>
      (valuesOf(replicas[0]!) ?? []).filter((value) =>
        replicas.every((replica) => valuesOf(replica)?.includes(value)),
      )

    return [
      ...shared(({ node }) => switches.get(node)).map((switchName) => ({
        subject,
        reason: 'OneSwitch',
        problem: `all replicas depend on the switch ${switchName}`,
        remedy: 'connect the nodes to a second switch, or move a replica behind another one',
      })),
      ...shared(({ node, pool }) => wornDrives.get(`${node}/${pool}`)).map((drive) => ({
        subject,
        reason: 'WornDrives',
        problem: `all replicas are on nearly worn-out drives of ${drive}`,
        remedy: 'replace the drives of one node first',
      })),
    ]
  })
}

/** The switch at which all of the node's known cables end, as a list of at most one. */
function onlySwitchOf(state: StateView, node: string): readonly string[] {
  const nics = state.inventory.get(`${node}/nics`)
  const links = nics?.name === 'nics' ? (nics.facts?.links ?? []) : []
  const names = new Set(links.flatMap(({ neighbour }) => switchNameOf(neighbour) ?? []))
  return names.size === 1 ? [...names] : []
}

/** The kinds of drives in a pool whose most worn drive is near its end. */
function wornDrivesOf(state: StateView, id: string): readonly string[] {
  const pool = state.pools.get(id)!
  if ((pool.status.wearPercent ?? 0) < WORN_PERCENT) return []

  const disks = disksOf(state, pool.spec.node) ?? []
  return [...new Set(disks.filter((disk) => diskBacksPool(disk, pool, disks)).flatMap(kindOf))]
}

function kindOf({ firmware, model }: PhysicalDisk): readonly string[] {
  return model && firmware ? [`model ${model} with firmware ${firmware}`] : []
}
