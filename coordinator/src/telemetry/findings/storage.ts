/**
 * Reports unavailable or degraded volumes, and pool problems such as failing disks or low space.
 */

import {
  HAS_SPACE,
  hasUnsavedKey,
  isDiskful,
  isLocked,
  SOUND_CONDITION,
  type StoragePool,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import { whyMembershipFrozen } from '../../kinds/index.ts'
import { createSelection, poolId, replicationProfileOf, type StateView } from '../../state/index.ts'
import { createCaseFinder, type FindingCase, failedConditionCase } from './cases.ts'
import { type FindingGroup, withCases } from './finding-group.ts'

const casesOfPools = createCaseFinder<StoragePool>((pool) => {
  const { conditions } = pool.status
  const subject = `pool/${poolId(pool.spec.node, pool.meta.name)}`
  return [
    ...failedConditionCase('PoolUnsound', SOUND_CONDITION, subject, conditions),
    ...failedConditionCase('PoolFull', HAS_SPACE, subject, conditions),
    ...(isLocked(pool) ? failedConditionCase('PoolLocked', 'Ready', subject, conditions) : []),
    ...(hasUnsavedKey(pool) ? [['PoolKeyUnsaved', { subject }] as const] : []),
  ]
})

const casesOfVolumes = createCaseFinder<Volume>(({ meta, status: { phase } }) =>
  phase === 'Failed' || phase === 'Degraded'
    ? [[`Volume${phase}`, { subject: `volume/${meta.name}` }]]
    : [],
)

/** Unavailable volumes, pool problems and degraded volumes, in this order. */
export function storageFindings(state: StateView): readonly FindingGroup[] {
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
  return [
    failed!,
    staleVolumes(state, degraded!.cases),
    ...poolFindings(state),
    degraded!,
    missingVotes(state),
  ]
}

/** The degraded volumes that healing leaves alone until an administrator decides. */
function staleVolumes(state: StateView, degraded: readonly FindingCase[]): FindingGroup {
  return {
    reason: 'VolumeStale',
    urgency: 'Now',
    one: 'The online replicas of volume {} may lack its latest writes',
    many: 'The online replicas of {} volumes may lack their latest writes',
    command: 'keelson volume show {}',
    commandOfMany: 'keelson volume list',
    cases: degraded.flatMap(({ subject }) => {
      const frozen = whyMembershipFrozen(state, state.volumes.get(subjectName({ subject }))!)
      return frozen ? { subject, message: `${frozen.problem}; ${frozen.remedy}` } : []
    }),
  }
}

const withTwoVotes = createSelection(
  ({ spec, status: { phase, replicas } }: Volume) =>
    phase === 'Ready' &&
    spec.tieBreakerMode !== 'Never' &&
    replicas.filter(isDiskful).length === 2 &&
    !replicas.some(({ role }) => role === 'TieBreaker'),
)

/** Volumes that would use DRBD quorum if a node could hold their tiebreaker. */
function missingVotes(state: StateView): FindingGroup {
  const volumes = withTwoVotes(state.volumes).filter(({ spec, status }) => {
    const policy = state.classes.get(spec.storageClass)?.spec.replication
    if (policy?.quorum === 'Off' || policy?.tieBreakerMode === 'Never') return false
    return status.replicas.every(({ node }) => replicationProfileOf(state.nodes.get(node))?.quorum)
  })
  return {
    reason: 'NoThirdVote',
    urgency: 'Soon',
    one: 'Volume {} has no third vote',
    many: '{} volumes have no third vote',
    command: 'keelson node list',
    cases: volumes.map(({ meta }) => ({ subject: `volume/${meta.name}` })),
    effect: () =>
      'failover by quorum needs a third schedulable node or a witness that the placement rules allow',
  }
}

function copiesOf({ volumes }: StateView, { subject }: FindingCase): string {
  const { replicas } = volumes.get(subject.slice(subject.indexOf('/') + 1))!.status
  const good = replicas.filter(({ phase }) => phase === 'Ready').length
  return `${good} of ${replicas.length} replicas are healthy`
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
