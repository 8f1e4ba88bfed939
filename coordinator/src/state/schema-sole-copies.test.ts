import type { Replica, Volume } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { loadCluster, type ModelCluster, prepareCluster } from '../testing/operations/index.ts'
import {
  desiredOn,
  report,
  soleCopiesOf,
  statusOf,
  takeOffline,
  writersOf,
} from '../testing/operations/replica-reports.ts'
import { acceptsPeer } from '../testing/replicated.ts'
import { checkInvariants } from './invariants.ts'
import { RECORD_SCHEMAS } from './schema-versions.ts'

const SCHEMA_OF_0_5_0 = 25
const ATTACH = 'volume attach v --node a'

/** A volume of an earlier release. Nodes are one letter each. */
interface OldRecord {
  readonly data: string
  readonly tiebreakers?: string
  readonly attached?: string
  /** The replicas that are marked as possibly stale. */
  readonly absent?: string
  /** The peers that each node last reported as disconnected. */
  readonly apart?: Readonly<Record<string, string>>
  readonly unsentBytes?: number
  readonly primary?: string
  readonly writers?: readonly object[]
  readonly status?: object
  readonly replica?: object
}

function oldWriter(node: string, stage: string, changes: object = {}): object {
  return { node, stage, memberships: [{ voters: ['a', 'b', 'c'], hasQuorum: true }], ...changes }
}

function oldReplica(template: Volume, old: OldRecord, node: string, drbdNodeId: number): object {
  const { absent = '', apart = {}, data, tiebreakers = '', unsentBytes = 0 } = old
  const { enforcedCopies, isConfigured, ...replica } = template.status.replicas[0]!
  const diskOf = (name: string): string => (data.includes(name) ? 'UpToDate' : 'Diskless')

  const peers = [...(data + tiebreakers).replace(node, '')].map((peer) => ({
    node: peer,
    role: 'Secondary',
    ...(apart[node]?.includes(peer)
      ? { connection: 'Connecting', disk: 'DUnknown', replication: 'Off' }
      : { connection: 'Connected', disk: diskOf(peer), replication: 'Established' }),
    outOfSyncBytes: apart[node]?.includes(peer) && node === 'a' ? unsentBytes : 0,
  }))

  const role = node === (old.primary ?? old.attached) ? 'Primary' : 'Secondary'
  return {
    ...replica,
    node,
    drbdNodeId,
    replication: { role, disk: diskOf(node), suspended: [], peers },
    ...(tiebreakers.includes(node) && { role: 'TieBreaker', pool: '', sizeBytes: 0 }),
    ...(absent.includes(node) && { quorumHistory: 'Absent' }),
    ...old.replica,
  }
}

/** A new leader that has read the record. No node has reported to it yet. */
async function upgraded(old: OldRecord): Promise<ModelCluster> {
  const cluster = await prepareCluster({})
  const template = cluster.state.volumes.get('v')!
  const { attached, data, tiebreakers = '', writers } = old

  const status = {
    ...template.status,
    replicas: [...(data + tiebreakers)].map((node, id) => oldReplica(template, old, node, id)),
    ...(attached && { attachments: [{ node: attached, attachedAt: 1 }] }),
    ...(writers && { writers }),
    ...old.status,
  }

  const r = { ...template, spec: { ...template.spec, replicas: data.length }, status }
  return withRecord(cluster, JSON.stringify({ v: SCHEMA_OF_0_5_0, r }))
}

function withRecord(cluster: ModelCluster, text: string): ModelCluster {
  const { now, records } = cluster.save()
  return loadCluster({ now, records: { ...records, 'volume/v': text } })
}

function encodeOld({ state }: ModelCluster): string {
  return RECORD_SCHEMAS.encode({ kind: 'volume', value: state.volumes.get('v') }, SCHEMA_OF_0_5_0)
}

/** The next leader, while the records are still written for 0.5.0. */
const afterLeaderChange = (cluster: ModelCluster) => withRecord(cluster, encodeOld(cluster))

const told = (cluster: ModelCluster, node: string) => desiredOn(cluster, node)!.replication!

const attach = (cluster: ModelCluster, node: string) =>
  cluster.attempt('AttachVolume', { volume: 'v', node, sharedMs: 0, force: false })

const UNTRUSTED = { isQuorumUntrusted: true }
const OUTVOTED = oldWriter('a', 'Detaching', { wasOutvoted: true })

describe('a volume of an earlier release', () => {
  it.each<[string, OldRecord, writers: string[], soleCopies: string[]]>([
    ['is idle and in sync', { data: 'ab', tiebreakers: 'c' }, [], []],
    ['has one current replica', { data: 'ab', tiebreakers: 'c', absent: 'b' }, [], ['a Guarded']],
    ['has two current replicas of three', { data: 'abc', absent: 'c' }, [], []],
    [
      'has no current replica of two',
      { data: 'ab', tiebreakers: 'c', absent: 'ab' },
      [],
      ['unknown Guarded remote'],
    ],
    ['has no current replica, but wrote to majorities', { data: 'abc', absent: 'abc' }, [], []],
    [
      'has no current replica, and may have written to a minority',
      { data: 'abc', absent: 'abc', status: UNTRUSTED },
      [],
      ['unknown Guarded remote'],
    ],
    [
      'shows a stale replica only in a report, as before 0.5.0',
      { data: 'ab', apart: { a: 'b' }, unsentBytes: 4096 },
      [],
      ['a Guarded'],
    ],
    [
      'shows a detaching writer only in a report, as before 0.5.0',
      { data: 'ab', primary: 'a' },
      ['a Detaching'],
      ['a Ending'],
    ],
    [
      'has a released writer whose last writes are not accounted for',
      { data: 'ab', tiebreakers: 'c', writers: [oldWriter('a', 'Released')] },
      [],
      ['unknown Guarded remote'],
    ],
    [
      'has an outvoted writer with unacknowledged writes',
      { data: 'abc', primary: 'a', writers: [OUTVOTED], apart: { a: 'bc' }, unsentBytes: 4096 },
      ['a CutOff'],
      [],
    ],
    [
      'has failed over',
      {
        data: 'ab',
        tiebreakers: 'c',
        attached: 'b',
        absent: 'a',
        writers: [OUTVOTED],
        apart: { b: 'a' },
      },
      ['b Attached', 'a CutOff'],
      ['b Alone'],
    ],
    ['is attached', { data: 'abc', attached: 'a' }, ['a Attached'], ['a Guarded']],
    [
      'is attached without quorum',
      { data: 'abc', attached: 'a', writers: [oldWriter('a', 'Attached', { memberships: [{}] })] },
      ['a Attached'],
      ['a Ending'],
    ],
    ['is attached on its only replica', { data: 'a', attached: 'a' }, ['a Attached'], ['a Alone']],
    [
      'is attached on its tiebreaker',
      { data: 'ab', tiebreakers: 'c', attached: 'c' },
      ['c Attached'],
      ['c Ending remote'],
    ],
    [
      'is attached on a stale replica that has not been promoted',
      { data: 'ab', attached: 'b', primary: '', absent: 'b' },
      ['b Attached unconfirmed'],
      ['b Ending remote'],
    ],
    [
      'is attached while no replica is known to be current',
      { data: 'abc', attached: 'b', primary: '', absent: 'abc', status: UNTRUSTED },
      ['b Attached unconfirmed'],
      ['unknown Guarded remote', 'b Guarded remote'],
    ],
  ])('that %s is converted, and settles', async (_, old, writers, soleCopies) => {
    const cluster = await upgraded(old)
    expect([writersOf(cluster), soleCopiesOf(cluster)]).toEqual([writers, soleCopies])
    expect(checkInvariants(cluster.state)).toEqual([])
    expect(JSON.stringify(statusOf(cluster))).not.toMatch(/TieBreaker|quorumHistory|Untrusted/)

    cluster.settle()
    expect(statusOf(cluster).phase).toBe('Ready')
    expect(writersOf(cluster)).toEqual(old.attached ? [`${old.attached} Attached`] : [])

    const staysListed = old.data.length === 1 || old.attached === old.tiebreakers
    expect(soleCopiesOf(cluster)).toHaveLength(old.attached && staysListed ? 1 : 0)
  })

  it('loses its tiebreaker while it is attached, and all nodes are told', async () => {
    const cluster = await upgraded({ data: 'ab', tiebreakers: 'c', attached: 'a' })
    const generations = (): number[] =>
      [...'abc'].map((node) => cluster.state.generations.get(node)!.generation)

    const before = generations()
    await cluster.script('volume refresh v')
    expect(generations().map((one, index) => one > before[index]!)).toEqual([true, true, true])
    expect(desiredOn(cluster, 'c')?.intent).toBe('Absent')

    for (const _ of cluster.steps()) {
      expect(told(cluster, 'a')).toMatchObject({ primary: true, copies: 2, peers: [{ node: 'b' }] })
    }

    expect(statusOf(cluster).replicas.map(({ node }) => node)).toEqual(['a', 'b'])
    expect(soleCopiesOf(cluster)).toEqual([])
  })

  it('ends a move of its tiebreaker', async () => {
    const moving = await prepareCluster({})
    await moving.script('volume move v --from b --to d')

    const { r } = JSON.parse(encodeOld(moving))
    const [a, b, d] = [...'abd'].map((node) =>
      r.status.replicas.find((one: Replica) => one.node === node),
    )

    const vote = { role: 'TieBreaker', pool: '', sizeBytes: 0, quorumHistory: undefined }
    const second = { ...b, node: 'c', drbdNodeId: 3, quorumHistory: undefined }
    r.status.replicas = [
      { ...a, quorumHistory: undefined },
      second,
      { ...b, ...vote },
      { ...d, ...vote },
    ]

    const cluster = withRecord(moving, JSON.stringify({ v: SCHEMA_OF_0_5_0, r }))
    cluster.settle()
    expect([...cluster.state.runningOperations()]).toEqual([])
    expect(statusOf(cluster).move).toBeUndefined()
    expect(statusOf(cluster).replicas.map(({ node }) => node)).toEqual(['a', 'c'])
  })

  it.each(['', 'c'])(
    'never stalls a writer that runs on one disk (tiebreaker "%s")',
    async (tiebreakers) => {
      const degraded = { data: 'ab', tiebreakers, attached: 'a', absent: 'b', apart: { a: 'b' } }
      const cluster = await upgraded(degraded)
      expect(told(cluster, 'a')).toMatchObject({ primary: true, quorum: false })

      takeOffline(cluster, 'b')
      for (const _ of cluster.steps()) expect(told(cluster, 'a').quorum).toBe(false)
      expect(soleCopiesOf(cluster)).toEqual(['a Alone'])
    },
  )

  it('stays listed until the agent of its writer is upgraded', async () => {
    const cluster = await upgraded({ data: 'abc', attached: 'a' })
    report(cluster, 'abcabc', { isOldAgent: true })
    expect(soleCopiesOf(cluster)).toEqual(['a Guarded'])
  })

  it('does not let a stale replica be attached once the current one is lost', async () => {
    const cluster = await upgraded({ data: 'ab', tiebreakers: 'c', absent: 'b' })
    takeOffline(cluster, 'a')
    cluster.settle()
    expect(attach(cluster, 'b')?.details?.[0]).toContain('a may have writes that b lacks')
  })

  it('proves nothing by the fields that a coordinator of 0.5.0 has kept unchanged', async () => {
    const replica = { isConfigured: true, enforcedCopies: 2 }
    const cluster = await upgraded({ data: 'ab', attached: 'a', replica, status: { copies: 3 } })
    await cluster.script('volume refresh v')
    expect([soleCopiesOf(cluster), statusOf(cluster).copies]).toEqual([['a Ending'], undefined])
  })
})

describe('while a coordinator of 0.5.0 can lead', () => {
  const withReplicas = (count: 2 | 3, ...prepare: string[]) =>
    prepareCluster({ layout: count === 2 ? 'two replicas' : 'three replicas', prepare })

  function storedStatus(cluster: ModelCluster) {
    const { status } = JSON.parse(encodeOld(cluster)).r
    const marked = status.replicas.filter((one: object) => 'quorumHistory' in one)
    return {
      ...status,
      absent: marked
        .map(({ node }: { node: string }) => node)
        .sort()
        .join(''),
    }
  }

  it.each([2, 3] as const)(
    'a sole copy among %i replicas is stored and survives',
    async (count) => {
      const before = await withReplicas(count, ATTACH)
      const peers = 'bc'.slice(0, count - 1)
      takeOffline(before, peers)
      before.settle()
      expect(storedStatus(before)).toMatchObject({ absent: peers, isQuorumUntrusted: true })

      const cluster = afterLeaderChange(before)
      expect([soleCopiesOf(cluster), told(cluster, 'a').quorum]).toEqual([['a Alone'], false])
    },
  )

  it.each([2, 3] as const)(
    'an idle volume of %i replicas still tolerates a loss',
    async (count) => {
      const cluster = afterLeaderChange(await withReplicas(count, ATTACH, 'volume detach v'))
      takeOffline(cluster, 'a')
      cluster.settle()
      expect(attach(cluster, 'b')).toBeUndefined()
    },
  )

  it('a healthy writer keeps its role and its quorum', async () => {
    const cluster = afterLeaderChange(await withReplicas(2, ATTACH))
    for (const _ of cluster.steps()) {
      expect(told(cluster, 'a')).toMatchObject({ primary: true, copies: 2 })
    }

    expect(soleCopiesOf(cluster)).toEqual([])
  })

  it('a waiting writer stays unconfirmed and gets no grant', async () => {
    const before = await withReplicas(3, ATTACH)
    await before.script('volume detach v')
    report(before, 'a')
    await before.script('volume attach v --node b')

    const cluster = afterLeaderChange(before)
    takeOffline(cluster, 'ac')
    report(cluster, 'bb', { without: 'ac', role: 'Secondary' })
    expect(told(cluster, 'b')).toMatchObject({ unconfirmed: true, copies: 2 })
  })

  it('a replaced writer stays refused', async () => {
    const before = await withReplicas(3, ATTACH)
    takeOffline(before, 'a')
    before.settle()
    await before.script('volume attach v --node b')
    before.settle()

    const { reportedAt } = statusOf(before).replicas.find(({ node }) => node === 'a')!
    expect(storedStatus(before).writers[0]).toMatchObject({
      wasOutvoted: true,
      lastReportedAt: reportedAt,
    })
    expect(acceptsPeer(told(afterLeaderChange(before), 'b'), 'a')).toBe(false)
  })

  it('a retired replica keeps its data under a new leader, and quorum proves nothing', async () => {
    const before = await withReplicas(3)
    await before.script('replica remove v --node c')
    expect(storedStatus(before)).toMatchObject({ absent: 'ab', isQuorumUntrusted: true })

    const cluster = afterLeaderChange(before)
    await cluster.script('volume refresh v')
    expect(desiredOn(cluster, 'c')?.intent).toBe('Present')

    cluster.settle()
    expect([statusOf(cluster).phase, soleCopiesOf(cluster)]).toEqual(['Ready', []])
  })

  it('a node that was deleted as lost does not have to be compared', async () => {
    const before = await withReplicas(3)
    takeOffline(before, 'c')
    await before.script('node lose c')
    for (const _ of before.steps()) if (statusOf(before).retiredNodes) break

    const cluster = afterLeaderChange(before)
    expect(soleCopiesOf(cluster)).toEqual(['unknown Guarded remote'])

    cluster.settle()
    expect(attach(cluster, 'a')).toBeUndefined()
  })

  it('a writer that was replaced by force is not taken to have lost quorum', async () => {
    const before = await withReplicas(2, ATTACH)
    takeOffline(before, 'a')
    await before.script('volume attach v --node b --force')
    expect(statusOf(afterLeaderChange(before)).writers).toContainEqual({
      node: 'a',
      stage: 'CutOff',
    })
  })
})
