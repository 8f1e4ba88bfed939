/** Reports pools and volumes whose writes can fail because of how they were once placed. */
import { formatSize, type StoragePool } from '@keelson/shared/model'
import {
  createSelection,
  dataReplicas,
  type PoolCandidate,
  poolId,
  poolSectorBytes,
  type StateView,
  volumeSectorBytes,
} from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

/** Thin pools that have promised more than their size, although nobody has chosen that. */
export function overcommittedPools(state: StateView): readonly FindingGroup[] {
  const pools = state.nodeIndex
    .candidates()
    .filter(
      ({ promisedBytes, thin, totalBytes }) => thin && totalBytes > 0 && promisedBytes > totalBytes,
    )

  const unchosen = pools.filter(
    ({ overcommitPercent, pool }) => overcommitPercent > 100 && !pool.status.overcommitChosen,
  )

  return [
    {
      reason: 'PoolOvercommitted',
      urgency: 'Soon',
      one: 'Pool {} is overcommitted by a former default',
      many: '{} pools are overcommitted by a former default',
      command: 'keelson pool update {} --overcommit 1',
      commandOfMany: 'keelson pool list -o wide',
      cases: unchosen.map((pool) =>
        caseOf(pool, 'end that with "pool update --overcommit 1", or confirm it with 2'),
      ),
    },
    {
      reason: 'PoolTooSmall',
      urgency: 'Soon',
      one: 'Pool {} is too small for its volumes',
      many: '{} pools are too small for their volumes',
      command: 'keelson placement rebalance plan',
      cases: pools
        .filter(({ overcommitPercent }) => overcommitPercent <= 100)
        .map((pool) => caseOf(pool, 'extend it, or move or delete volumes and snapshots')),
    },
  ]
}

function caseOf({ pool, promisedBytes, totalBytes }: PoolCandidate, remedy: string): FindingCase {
  const promised = `${formatSize(promisedBytes)} of its ${formatSize(totalBytes)} are promised`
  return {
    subject: `pool/${poolId(pool.spec.node, pool.meta.name)}`,
    message: `${promised}, so one volume can stop the writes of all; ${remedy}`,
  }
}

const withLargeSectors = createSelection(
  ({ status }: StoragePool) => (status.sectorBytes ?? 0) > 512,
)

/** Volumes with a replica whose sectors are larger than those of another one. */
export function mixedSectorVolumes(state: StateView): FindingGroup {
  const nodes = new Set(withLargeSectors(state.pools).map(({ spec }) => spec.node))
  const names = new Set([...nodes].flatMap((node) => [...state.nodeIndex.volumesOn(node)]))

  const cases = [...names].sort().flatMap((name): readonly FindingCase[] => {
    const volume = state.volumes.get(name)!
    const neededBytes = volumeSectorBytes(state, volume) ?? 0
    const odd = dataReplicas(volume).find(
      (replica) => (poolSectorBytes(state, replica) ?? 0) > neededBytes,
    )
    if (!odd) return []

    const problem = `its replica on ${odd.node} has ${poolSectorBytes(state, odd)}-byte sectors, and rejects the ${neededBytes}-byte writes of the others`
    const remedy = `keelson volume replica migrate ${name} --node ${odd.node}`
    return [{ subject: `volume/${name}`, message: `${problem}; move it with "${remedy}"` }]
  })

  return {
    reason: 'VolumeSectorsMixed',
    urgency: 'Soon',
    one: 'The replicas of volume {} have different sector sizes',
    many: 'The replicas of {} volumes have different sector sizes',
    command: 'keelson volume show {}',
    commandOfMany: 'keelson volume list',
    cases,
  }
}
