/** Findings about pools and volumes. */

import { HAS_SPACE, SOUND, type StoragePool, type Volume } from '@keelson/shared/model'
import { poolId, type StateView } from '../state/index.ts'
import { type Case, createFinder, failing } from './cases.ts'
import { type Trouble, withCases } from './trouble.ts'

const casesOfPools = createFinder<StoragePool>(({ meta, spec, status: { conditions } }) => {
  const subject = `pool/${poolId(spec.node, meta.name)}`
  return [
    ...failing('PoolUnsound', SOUND, subject, conditions),
    ...failing('PoolFull', HAS_SPACE, subject, conditions),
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

/** Pools that have a failing disk or little free space. */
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
  ])
}
