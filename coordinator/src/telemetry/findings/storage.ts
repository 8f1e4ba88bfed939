/** Reports risks to data: stale or single replicas, and failing or full pools. */

import {
  HAS_SPACE,
  hasUnsavedKey,
  isImageCopy,
  SOUND_CONDITION,
  type StoragePool,
  type Volume,
} from '@keelson/shared/model'
import { vmDefaultsOf, volumeCauses, whyNoneCurrent } from '../../kinds/index.ts'
import {
  createSelection,
  foreignVolumesIn,
  hasUnchosenSingleReplica,
  poolId,
  SINGLE_REPLICA_LABEL,
  type StateView,
} from '../../state/index.ts'
import { createCaseFinder, failedConditionCase } from './cases.ts'
import { type FindingGroup, withCases } from './finding-group.ts'
import { mixedSectorVolumes, overcommittedPools } from './pool-promises.ts'
import { awaitedSoleCopy } from './sole-copies.ts'

const casesOfPools = createCaseFinder<StoragePool>((pool) => {
  const { conditions } = pool.status
  const subject = `pool/${poolId(pool.spec.node, pool.meta.name)}`
  const foreign = foreignVolumesIn(pool).map(({ name }) => name)
  const more = foreign.length > 3 ? ` and ${foreign.length - 3} more` : ''
  const message = `no record describes ${foreign.slice(0, 3).join(', ')}${more}; adopt or delete that data`

  return [
    ...(foreign.length > 0 ? [['ForeignVolumes', { subject, message }] as const] : []),
    ...failedConditionCase('PoolUnsound', SOUND_CONDITION, subject, conditions),
    ...failedConditionCase('PoolFull', HAS_SPACE, subject, conditions),
    ...(hasUnsavedKey(pool) ? [['PoolKeyUnsaved', { subject }] as const] : []),
  ]
})

const degraded = createSelection(({ status }: Volume) => status.phase === 'Degraded')

/** Findings about volumes and pools that still work. */
export function storageFindings(state: StateView): readonly FindingGroup[] {
  return [
    staleVolumes(state),
    ...poolFindings(state),
    singleReplicas(state),
    ...overcommittedPools(state),
    mixedSectorVolumes(state),
  ]
}

/** The degraded volumes that healing leaves alone until an administrator decides. */
function staleVolumes(state: StateView): FindingGroup {
  return {
    reason: 'VolumeStale',
    urgency: 'Now',
    one: 'The online replicas of volume {} may lack its latest writes',
    many: 'The online replicas of {} volumes may lack their latest writes',
    command: 'keelson volume show {}',
    commandOfMany: 'keelson volume list',
    isOutage: true,
    cases: degraded(state.volumes).flatMap((volume) => {
      const frozen = whyNoneCurrent(state, volume)

      // An offline sole copy has a finding of its own.
      if (!frozen || awaitedSoleCopy(state, volume)) return []

      return {
        subject: `volume/${volume.meta.name}`,
        message: `${frozen.problem}; ${frozen.remedy}`,
        causes: volumeCauses(volume),
      }
    }),
  }
}

const withUnchosenSingleReplica = createSelection(
  (volume: Volume) =>
    hasUnchosenSingleReplica(volume, volume.meta.labels) &&
    volume.meta.deletionRequestedAt === undefined &&
    volume.status.temporaryFor === undefined &&
    !isImageCopy(volume.meta.name),
)

/** Volumes that got one replica by default, where a new volume would get more. */
function singleReplicas(state: StateView): FindingGroup {
  const volumes = withUnchosenSingleReplica(state.volumes)
  const { replicas = 1, storageClass } = vmDefaultsOf(state, '')
  const flag = storageClass ? `--class ${storageClass}` : `--replicas ${replicas}`
  return {
    reason: 'VolumeUnreplicated',
    urgency: 'Soon',
    one: 'Volume {} has one replica, fewer than the default',
    many: '{} volumes have one replica, fewer than the default',
    command: `keelson volume migrate {} ${flag}`,
    commandOfMany: `keelson volume migrate NAME ${flag}`,
    cases: replicas > 1 ? volumes.map(({ meta }) => ({ subject: `volume/${meta.name}` })) : [],
    effect: () =>
      `one failed disk loses the data; to accept that: keelson volume label NAME ${SINGLE_REPLICA_LABEL}=true`,
  }
}

/** Pools that have a failing disk, little free space or a problem with their key. */
export function poolFindings(state: StateView): readonly FindingGroup[] {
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
      reason: 'PoolKeyUnsaved',
      urgency: 'Soon',
      one: 'The recovery key of pool {} has not been saved',
      many: 'The recovery keys of {} pools have not been saved',
      command: 'keelson pool recovery-key show {}',
      commandOfMany: 'keelson pool list',
    },
    {
      reason: 'ForeignVolumes',
      urgency: 'Soon',
      one: 'Pool {} has foreign volumes',
      many: '{} pools have foreign volumes',
      command: 'keelson volume foreign list',
    },
  ])
}
