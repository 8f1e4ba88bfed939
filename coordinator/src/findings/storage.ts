/** Findings about pools and volumes. */

import {
  HAS_SPACE,
  hasUnsavedKey,
  isLocked,
  SOUND,
  type StoragePool,
  type Volume,
} from '@keelson/shared/model'
import { poolId, type StateView } from '../state/index.ts'
import { type Case, createFinder, failing } from './cases.ts'
import { type Trouble, withCases } from './trouble.ts'

const casesOfPools = createFinder<StoragePool>((pool) => {
  const { conditions } = pool.status
  const subject = `pool/${poolId(pool.spec.node, pool.meta.name)}`
  return [
    ...failing('PoolUnsound', SOUND, subject, conditions),
    ...failing('PoolFull', HAS_SPACE, subject, conditions),
    ...(isLocked(pool) ? failing('PoolLocked', 'Ready', subject, conditions) : []),
    ...(hasUnsavedKey(pool) ? [['PoolKeyUnsaved', { subject }] as const] : []),
  ]
})

const casesOfVolumes = createFinder<Volume>(({ meta, status: { phase } }) =>
  phase === 'Failed' || phase === 'Degraded'
    ? [[`Volume${phase}`, { subject: `volume/${meta.name}` }]]
    : [],
)

/** Unavailable volumes, pool problems and degraded volumes, in this order. */
export function storageTroubles(state: StateView): readonly Trouble[] {
  const cases = casesOfVolumes(state.volumes)
  const effectOf = (reason: string) => () => copiesOf(state, cases.get(reason)![0]!)
  const [failed, degraded] = withCases(cases, [
    {
      reason: 'VolumeFailed',
      urgency: 'Now',
      one: 'Volume {} is unavailable',
      many: '{} volumes are unavailable',
      command: 'keelson volume show {}',
      commandOfMany: 'keelson volume list',
      effect: effectOf('VolumeFailed'),
    },
    {
      reason: 'VolumeDegraded',
      urgency: 'Soon',
      one: 'Volume {} is degraded',
      many: '{} volumes are degraded',
      command: 'keelson volume show {}',
      commandOfMany: 'keelson volume list',
      effect: effectOf('VolumeDegraded'),
    },
  ])
  return [failed!, ...poolTroubles(state), degraded!]
}

function copiesOf({ volumes }: StateView, { subject }: Case): string {
  const { replicas } = volumes.get(subject.slice(subject.indexOf('/') + 1))!.status
  const good = replicas.filter(({ phase }) => phase === 'Ready').length
  return `${good} of ${replicas.length} replicas are healthy`
}

/** Pools that have a failing disk, little free space or a problem with their key. */
export function poolTroubles(state: StateView): readonly Trouble[] {
  return withCases(casesOfPools(state.pools), [
    {
      reason: 'PoolUnsound',
      urgency: 'Now',
      one: 'Pool {} has a failing disk',
      many: '{} pools have failing disks',
      command: 'keelson disk list --troubled',
    },
    {
      reason: 'PoolFull',
      urgency: 'Now',
      one: 'Pool {} is running out of space',
      many: '{} pools are running out of space',
      command: 'keelson placement rebalance plan',
    },
    {
      reason: 'PoolLocked',
      urgency: 'Now',
      one: 'Pool {} is locked',
      many: '{} pools are locked',
      command: 'keelson pool show {}',
      commandOfMany: 'keelson pool list',
    },
    {
      reason: 'PoolKeyUnsaved',
      urgency: 'Soon',
      one: 'The recovery key of pool {} has not been saved',
      many: 'The recovery keys of {} pools have not been saved',
      command: 'keelson pool recovery-key {}',
      commandOfMany: 'keelson pool list',
    },
  ])
}
