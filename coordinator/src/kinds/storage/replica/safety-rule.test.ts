/** Tests the statements of docs/explanation/replica-safety.md through commands and reports. */
import { describe, expect, it } from 'vitest'
import {
  type ModelCluster,
  prepareCluster,
  REMOTE_ACCESS,
  type ScenarioStep,
} from '../../../testing/operations/index.ts'
import {
  delayedReport,
  desiredOn,
  report,
  soleCopiesOf,
  statusOf,
  takeOffline,
  writersOf,
} from '../../../testing/operations/replica-reports.ts'
import { acceptsPeer, drbdOf } from '../../../testing/replicated.ts'
import { helloOf } from '../../../testing/report.ts'
import { whyNotWritable } from './write-waits.ts'

const ATTACH = 'volume attach v --node a'

/** A settled volume with a replica on each of the first `count` nodes. */
function withReplicas(count: number, ...prepare: ScenarioStep[]): Promise<ModelCluster> {
  const adds = [...'cde'.slice(0, count - 2)].map((node) => `replica add v --node ${node}`)
  return prepareCluster({ prepare: [...adds, ...prepare] })
}

const told = (cluster: ModelCluster, node: string) => desiredOn(cluster, node)!.replication!

const attach = (cluster: ModelCluster, node: string, force = false) =>
  cluster.attempt('AttachVolume', { volume: 'v', node, sharedMs: 0, force })

const loseNode = (cluster: ModelCluster, node: string, acceptDataLoss = false) =>
  cluster.attempt('LoseNode', { node, acceptDataLoss })

/** The nodes in `lost` lose power, and the `others` notice. */
function powerOff(cluster: ModelCluster, lost: string, others: string): void {
  takeOffline(cluster, lost)
  report(cluster, others, { without: lost })
}

/** A pair whose writer a has continued without b. */
async function aloneOnA(): Promise<ModelCluster> {
  const cluster = await withReplicas(2, ATTACH)
  powerOff(cluster, 'b', 'aa')
  return cluster
}

/** The same, after a has died and is fenced, and b has returned. */
async function withStaleSurvivor(): Promise<ModelCluster> {
  const cluster = await aloneOnA()
  takeOffline(cluster, 'a')
  await cluster.script('drbd b 9')
  report(cluster, 'b', { without: 'a' })
  await cluster.script('node confirm-off a')
  report(cluster, 'b', { without: 'a' })
  return cluster
}

describe('a writer', () => {
  it('ends only on a report from after its detach, which the next one has to wait for', async () => {
    const cluster = await withReplicas(2)
    const fromBeforePromotion = delayedReport(cluster, 'a')
    await cluster.script(ATTACH)
    report(cluster, 'ab')
    expect(told(cluster, 'a').primary).toBe(true)

    await cluster.script('volume detach v')
    fromBeforePromotion()
    report(cluster, 'a', { role: 'Primary' })
    expect(writersOf(cluster)).toEqual(['a Detaching'])
    expect(attach(cluster, 'b')?.message).toContain('is still primary on a')

    report(cluster, 'a')
    expect(writersOf(cluster)).toEqual([])
  })

  it('is not promoted on a report that may be older than the last write', async () => {
    const cluster = await withReplicas(2, ATTACH)
    await cluster.script('volume detach v')
    const fromBeforeRelease = delayedReport(cluster, 'b')
    report(cluster, 'a')

    await cluster.script('volume attach v --node b')
    fromBeforeRelease()
    expect([writersOf(cluster), told(cluster, 'b').primary]).toEqual([['b Waiting'], false])

    report(cluster, 'b')
    expect([writersOf(cluster), told(cluster, 'b').primary]).toEqual([['b Attached'], true])
  })

  it('may not be demoted by DRBD until the other end of its migration has stepped down', async () => {
    const cluster = await withReplicas(3, ATTACH)
    report(cluster, 'abc')
    expect(told(cluster, 'a').hasSecondPrimary).toBeUndefined()

    cluster.attempt('AttachVolume', { volume: 'v', node: 'b', sharedMs: 60_000, force: false })
    report(cluster, 'abcabc')
    cluster.attempt('DetachVolume', { volume: 'v', node: 'b' })
    expect(told(cluster, 'a')).toMatchObject({ hasSecondPrimary: true })
    expect(told(cluster, 'a').twoPrimariesUntil).toBeUndefined()

    report(cluster, 'b')
    expect(told(cluster, 'a').hasSecondPrimary).toBeUndefined()
  })

  it('is not replaced while a peer still reaches it', async () => {
    const cluster = await withReplicas(3, ATTACH)
    powerOff(cluster, 'a', 'b')
    expect(attach(cluster, 'b')?.message).toContain('c still sees the node')
  })

  it.each([
    [2, 'b'],
    [3, 'bc'],
    [4, 'bc'],
    [5, 'bcd'],
  ])('of %i replicas is replaced without fencing once %s refuse it', async (count, refusing) => {
    const cluster = await withReplicas(count, ATTACH)
    const peers = 'bcde'.slice(0, count - 1)
    powerOff(cluster, 'a', peers)
    await cluster.script('volume attach v --node b')
    for (const peer of peers) expect(acceptsPeer(told(cluster, peer), 'a')).toBe(false)

    report(cluster, peers, { isUnconfigured: true })
    report(cluster, refusing.slice(1))
    expect(writersOf(cluster)).toEqual(['a Replaced', 'b Waiting'])

    // This report ends the old writer, so it is older than that writer's last possible write.
    report(cluster, 'b')
    expect(writersOf(cluster)).toEqual(['a CutOff', 'b Waiting'])

    report(cluster, 'b')
    expect(told(cluster, 'b').primary).toBe(true)
  })

  it('stays refused after its return until it has stepped down', async () => {
    const cluster = await withReplicas(3, ATTACH)
    powerOff(cluster, 'a', 'bc')
    await cluster.script('volume attach v --node b')
    cluster.settle()

    await cluster.script('drbd a 9')
    report(cluster, 'a', { role: 'Primary' })
    expect(acceptsPeer(told(cluster, 'b'), 'a')).toBe(false)
    expect(told(cluster, 'a').primary).toBe(false)

    report(cluster, 'a')
    expect(acceptsPeer(told(cluster, 'b'), 'a')).toBe(true)
    expect(writersOf(cluster)).toEqual(['b Attached'])
  })
})

describe('two primaries', () => {
  const SHARE = 'volume attach v --node b --shared 60000'
  const copiesOn = (cluster: ModelCluster, nodes: string) =>
    [...nodes].map((node) => told(cluster, node).copies)

  it.each([2, 3, 5])('need all %i disks until one of them has stepped down', async (count) => {
    const cluster = await withReplicas(count, ATTACH, SHARE)
    expect(copiesOn(cluster, 'ab')).toEqual([count, count])

    report(cluster, 'b', { without: 'a' })
    await cluster.script('volume detach v --node b')
    expect([soleCopiesOf(cluster), copiesOn(cluster, 'ab')]).toEqual([[], [count, count]])

    report(cluster, 'b', { without: 'a' })
    expect(writersOf(cluster)).toEqual(['a Attached'])
    expect(statusOf(cluster).dualPrimary).toBeUndefined()
  })

  it.each([
    [2, []],
    [3, ['a Alone']],
  ])(
    'of %i replicas have the sole copies %j once none reaches the target',
    async (count, listed) => {
      const cluster = await withReplicas(count, ATTACH, SHARE)
      report(cluster, 'b', { without: 'a' })
      report(cluster, 'a', { without: 'b' })
      expect(soleCopiesOf(cluster)).toEqual([])

      if (count === 3) for (const _ of [1, 2]) report(cluster, 'c', { without: 'b' })

      expect([soleCopiesOf(cluster), copiesOn(cluster, 'b')]).toEqual([listed, [count]])
    },
  )

  it('have the third replica refuse the target from before the grant until after it', async () => {
    const cluster = await withReplicas(3, ATTACH, SHARE)
    const acceptsTarget = () => [...'ac'].map((node) => acceptsPeer(told(cluster, node), 'b'))
    report(cluster, 'a', { without: 'b' })
    report(cluster, 'c', { without: 'b' })
    expect([soleCopiesOf(cluster), acceptsTarget()]).toEqual([[], [true, false]])

    report(cluster, 'c', { without: 'b' })
    expect([soleCopiesOf(cluster), acceptsTarget()]).toEqual([['a Alone'], [true, false]])

    report(cluster, 'a')
    expect([soleCopiesOf(cluster), acceptsTarget()]).toEqual([['a Ending'], [true, false]])

    cluster.settle()
    expect([soleCopiesOf(cluster), acceptsTarget()]).toEqual([[], [true, true]])
  })

  it('do without a lost replica, and refuse it until one of them has stepped down', async () => {
    const cluster = await withReplicas(3, ATTACH, SHARE)
    report(cluster, 'a', { without: 'c' })
    cluster.settle()
    expect([soleCopiesOf(cluster), copiesOn(cluster, 'ab')]).toEqual([[], [2, 2]])
    for (const node of 'ab') expect(acceptsPeer(told(cluster, node), 'c')).toBe(false)

    await cluster.script('volume detach v --node a')
    expect(acceptsPeer(told(cluster, 'b'), 'c')).toBe(false)

    report(cluster, 'a')
    expect(acceptsPeer(told(cluster, 'b'), 'c')).toBe(true)
  })

  it('exclude no replica for a node that has lost all of its peers', async () => {
    const cluster = await withReplicas(3, ATTACH, SHARE)
    report(cluster, 'b', { without: 'ac' })
    expect(statusOf(cluster).dualPrimary?.excludedNodes).toEqual([])
  })

  it('let the source go on without a lost target, which then needs a proof and every disk', async () => {
    const cluster = await withReplicas(3, ATTACH, SHARE)
    powerOff(cluster, 'b', 'cac')
    expect([soleCopiesOf(cluster), copiesOn(cluster, 'ab')]).toEqual([['a Alone'], [undefined, 3]])

    await cluster.script('volume detach v --node a')
    report(cluster, 'a', { without: 'b' })
    expect([writersOf(cluster), copiesOn(cluster, 'b')]).toEqual([['b Attached unconfirmed'], [3]])
  })

  it("keep the source's entry until the target is in sync with it", async () => {
    const cluster = await withReplicas(3, ATTACH, SHARE)
    powerOff(cluster, 'b', 'cac')
    await cluster.script('drbd b 9')
    report(cluster, 'a')
    expect(soleCopiesOf(cluster)).toEqual(['a Ending'])

    // Each is in sync with c, but a may have written before it required b again.
    for (const _ of [1, 2]) {
      report(cluster, 'a', { without: 'b' })
      report(cluster, 'b', { without: 'a' })
      report(cluster, 'c')
    }

    expect(soleCopiesOf(cluster)).toEqual(['a Alone'])
    cluster.settle()
    expect(soleCopiesOf(cluster)).toEqual([])
  })

  it('outvote a lost one although a retired replica is still listed', async () => {
    const cluster = await withReplicas(3, ATTACH, SHARE)
    powerOff(cluster, 'c', 'ab')
    await cluster.script('node confirm-off c')
    expect(loseNode(cluster, 'c')).toBeUndefined()
    for (const _ of cluster.steps()) if (!desiredOn(cluster, 'c')) break

    powerOff(cluster, 'b', 'aa')
    expect(statusOf(cluster).retiredNodes).toEqual(['c'])

    expect(cluster.attempt('DetachVolume', { volume: 'v', node: 'b' })).toBeUndefined()
    report(cluster, 'a', { without: 'b' })
    expect(writersOf(cluster)).toEqual(['a Attached', 'b CutOff'])
  })

  it('leave quorum to the target alone if the source has no disk', async () => {
    const cluster = await withReplicas(3, ...REMOTE_ACCESS, 'volume attach v --node d', SHARE)
    expect(writersOf(cluster)).toEqual(['d Attached', 'b Attached'])
    expect(copiesOn(cluster, 'abcd')).toEqual([5, 3, 5, 5])
  })
})

describe('the disks that a write needs', () => {
  it.each([
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
  ])('with %i replicas are %i', async (count, copies) => {
    const cluster = await withReplicas(count, ATTACH)
    const nodes = 'abcde'.slice(0, count)
    for (const node of nodes) expect(told(cluster, node)).toMatchObject({ copies, quorum: true })

    const [kept, spare] = [nodes.slice(0, copies), nodes.slice(copies)]
    powerOff(cluster, spare, kept)
    expect(soleCopiesOf(cluster)).toEqual([])

    takeOffline(cluster, kept.at(-1)!)
    report(cluster, 'a', { without: spare + kept.at(-1) })
    expect(soleCopiesOf(cluster)).toEqual(['a Alone'])
  })

  it('are not raised by the target of a move', async () => {
    const cluster = await withReplicas(3, ATTACH)
    await cluster.script('volume move v --from c --to d')
    expect(told(cluster, 'a')).toMatchObject({ copies: 2, peers: { length: 3 } })
  })

  it('count for a proof only once the writer requires them', async () => {
    const cluster = await withReplicas(3, ATTACH)
    await cluster.script('replica add v --node d')
    report(cluster, 'dbc')
    report(cluster, 'a', { isUnconfigured: true })
    expect([told(cluster, 'a').copies, statusOf(cluster).copies]).toEqual([3, undefined])

    cluster.settle()
    expect(statusOf(cluster).copies).toBe(3)
  })
})

describe('a grant', () => {
  it('turns quorum off on the writer alone', async () => {
    const cluster = await aloneOnA()
    expect(soleCopiesOf(cluster)).toEqual(['a Alone'])
    expect(told(cluster, 'a')).toMatchObject({ primary: true, quorum: false })
    expect([told(cluster, 'a').copies, told(cluster, 'b').copies]).toEqual([undefined, 2])
  })

  it('stays on record until the writer requires two disks, and both say they are in sync', async () => {
    const cluster = await aloneOnA()
    await cluster.script('drbd b 9')
    report(cluster, 'a', { filling: ['b', 4096] })
    expect(soleCopiesOf(cluster)).toEqual(['a Alone'])

    report(cluster, 'a')
    expect([soleCopiesOf(cluster), told(cluster, 'a').copies]).toEqual([['a Ending'], 2])

    report(cluster, 'ba', { isUnconfigured: true })
    expect(soleCopiesOf(cluster)).toEqual(['a Ending'])

    report(cluster, 'b', { syncing: ['a', 4096] })
    report(cluster, 'a')
    expect(soleCopiesOf(cluster)).toEqual(['a Guarded'])

    report(cluster, 'b')
    expect(soleCopiesOf(cluster)).toEqual([])
  })

  it('is renewed if the peer is lost again while it ends', async () => {
    const cluster = await aloneOnA()
    await cluster.script('drbd b 9')
    report(cluster, 'a')
    report(cluster, 'a', { without: 'b' })
    expect(soleCopiesOf(cluster)).toEqual(['a Alone'])
  })

  it('is delayed by a minute if the peers are online and have two disks themselves', async () => {
    const cluster = await withReplicas(3, ATTACH)
    report(cluster, 'a', { without: 'bc' })
    cluster.advance(59_000)
    await cluster.script('volume refresh v')
    expect(soleCopiesOf(cluster)).toEqual([])

    cluster.advance(1_000)
    await cluster.script('volume refresh v')
    expect(soleCopiesOf(cluster)).toEqual(['a Alone'])
  })

  it('is not given to a writer whose own disk has failed', async () => {
    const cluster = await withReplicas(2, ATTACH)
    report(cluster, 'a', { disk: 'Diskless' })
    expect([soleCopiesOf(cluster), told(cluster, 'a').copies]).toEqual([['a Guarded remote'], 2])
  })

  it('keeps its node from being replaced without fencing', async () => {
    const cluster = await aloneOnA()
    takeOffline(cluster, 'a')
    await cluster.script('drbd b 9')
    report(cluster, 'b', { without: 'a' })
    expect(attach(cluster, 'b')?.message).toContain('may still write')
  })

  it('is not needed for a writer with an agent of 0.5.0 to be listed', async () => {
    const cluster = await withReplicas(3, ATTACH)
    report(cluster, 'abcabc', { isOldAgent: true })
    expect(soleCopiesOf(cluster)).toEqual(['a Guarded'])

    cluster.settle()
    expect(soleCopiesOf(cluster)).toEqual([])
  })
})

describe('a replica is current', () => {
  it.each([
    [2, 'b', true],
    [3, 'c', true],
    [3, 'bc', false],
    [4, 'cd', true],
    [4, 'bcd', false],
    [5, 'de', true],
    [5, 'cde', false],
  ])('among %i, if it reaches all but %s: %s', async (count, lost, isCurrent) => {
    const cluster = await withReplicas(count, ATTACH, 'volume detach v')
    powerOff(cluster, lost, 'a')

    const refusal = attach(cluster, 'a')
    report(cluster, 'a', { without: lost })
    expect(refusal?.reason).toBe(isCurrent ? undefined : 'breaks-redundancy')
    expect(told(cluster, 'a').primary).toBe(isCurrent)
  })

  it('never while it has not been compared with the sole copy, even if that is fenced', async () => {
    const cluster = await withStaleSurvivor()
    expect(attach(cluster, 'b')?.details?.[0]).toBe(
      'a may have writes that b lacks, because it is the sole copy',
    )
    await expect(cluster.script('replica add v')).rejects.toThrow('a may have writes')
    await expect(cluster.script('volume move v --from a')).rejects.toThrow('a may have writes')

    cluster.wait(60)
    expect(
      statusOf(cluster)
        .replicas.map(({ node }) => node)
        .sort(),
    ).toEqual(['a', 'b'])
  })

  it('if it is the sole copy, whoever else is missing', async () => {
    const cluster = await withReplicas(3, ATTACH)
    powerOff(cluster, 'bc', 'aa')
    await cluster.script('volume detach v')
    cluster.settle()
    expect([writersOf(cluster), soleCopiesOf(cluster)]).toEqual([[], ['a Guarded']])

    await cluster.script(ATTACH)
    cluster.settle()
    expect(told(cluster, 'a')).toMatchObject({ primary: true, quorum: false })
  })

  it('still after its peer and the target of its rebuild are lost, if nothing has written', async () => {
    const cluster = await withReplicas(2)
    powerOff(cluster, 'b', 'a')
    await cluster.script('volume move v --from b --to c')
    takeOffline(cluster, 'c')
    report(cluster, 'a', { without: 'bc' })
    expect(attach(cluster, 'a')).toBeUndefined()
  })

  it('not while DRBD 8.4 has marked writes for it on a connected peer', async () => {
    const cluster = await prepareCluster({ layout: 'DRBD 8.4' })
    report(cluster, 'a', { marked: ['b', 4096] })
    expect(attach(cluster, 'b')?.reason).toBe('breaks-redundancy')
    await expect(cluster.script('replica remove v --node a')).rejects.toThrow('needs its replica')
  })

  it('only by a fresh report, even if the attach was accepted on an older one', async () => {
    const cluster = await withReplicas(3, ATTACH)
    await cluster.script('volume detach v')
    report(cluster, 'a')
    await cluster.script('volume attach v --node b')
    report(cluster, 'b', { without: 'ac' })
    expect([writersOf(cluster), soleCopiesOf(cluster)]).toEqual([['b Waiting'], []])
  })
})

describe('a forced attach', () => {
  it('makes the stale replica the sole copy, and has the old one refused and discarded', async () => {
    const cluster = await withStaleSurvivor()
    expect(attach(cluster, 'b', true)).toBeUndefined()
    expect(soleCopiesOf(cluster)).toEqual(['b Alone'])
    expect(told(cluster, 'b')).toMatchObject({ primary: true, quorum: false })
    expect(acceptsPeer(told(cluster, 'b'), 'a')).toBe(false)
    expect(told(cluster, 'a')).toMatchObject({ primary: false, discardChanges: true })
  })

  it('gives up no write that an online replica has', async () => {
    const cluster = await aloneOnA()
    await cluster.script('volume detach v', 'drbd b 9')
    report(cluster, 'aa', { without: 'b' })
    report(cluster, 'b', { without: 'a' })
    expect(attach(cluster, 'b', true)?.details?.[1]).toContain('use a')
  })

  it('does not displace a writer that is online', async () => {
    expect(attach(await withReplicas(2, ATTACH), 'b', true)?.message).toContain('attached on a')
  })
})

describe('a removed replica', () => {
  async function withRetiredC(...prepare: string[]): Promise<ModelCluster> {
    const cluster = await withReplicas(3, ...prepare)
    await cluster.script('replica remove v --node c')
    return cluster
  }

  it('keeps its data until the writer refuses it, and two others are in sync', async () => {
    const cluster = await withReplicas(3, ATTACH)
    const fromBeforeRemoval = delayedReport(cluster, 'a')
    await cluster.script('replica remove v --node c')
    expect(acceptsPeer(told(cluster, 'a'), 'c')).toBe(false)

    fromBeforeRemoval()
    report(cluster, 'bc')
    report(cluster, 'a', { isUnconfigured: true })
    expect(desiredOn(cluster, 'c')).toMatchObject({
      intent: 'Present',
      replication: { parked: true },
    })

    report(cluster, 'a')
    expect(desiredOn(cluster, 'c')?.intent).toBe('Absent')
    expect(told(cluster, 'a').peers.map(({ node }) => node)).toEqual(['b'])
  })

  it('keeps its data while another replica is still resyncing', async () => {
    const cluster = await withRetiredC()
    report(cluster, 'aa', { filling: ['b', 4096] })
    report(cluster, 'b', { syncing: ['a', 4096] })
    expect(desiredOn(cluster, 'c')?.intent).toBe('Present')
  })

  it('rejoins if the writer dies before that, because it may have the last writes', async () => {
    const cluster = await withRetiredC(ATTACH)
    powerOff(cluster, 'a', 'b')
    expect(statusOf(cluster).retiredNodes).toBeUndefined()
    expect(told(cluster, 'c').parked).toBe(false)
    expect([...cluster.state.events.values()].map(({ reason }) => reason)).toContain('ReplicaKept')

    cluster.settle()
    await cluster.script('volume attach v --node b')
    cluster.settle()
    expect(told(cluster, 'b').primary).toBe(true)
  })

  it('leaves a sole copy on record if only one replica stays', async () => {
    const cluster = await withReplicas(2, 'replica remove v --node b')
    expect(statusOf(cluster).replicas.map(({ node }) => node)).toEqual(['a'])
    expect(soleCopiesOf(cluster)).toEqual(['a Guarded'])
  })

  it('cannot be the sole copy', async () => {
    const cluster = await aloneOnA()
    await cluster.script('volume detach v')
    cluster.settle()
    await expect(cluster.script('replica remove v --node a')).rejects.toThrow('is the sole copy')
  })
})

describe('deleting a lost node', () => {
  it('needs no consent while another disk has each write, and counts it until a proof', async () => {
    const cluster = await withReplicas(3, ATTACH, 'volume detach v')
    powerOff(cluster, 'c', 'ab')
    expect(loseNode(cluster, 'c')).toBeUndefined()

    for (const _ of cluster.steps()) if (!desiredOn(cluster, 'c')) break
    expect(statusOf(cluster).retiredNodes).toEqual(['c'])

    // The last write may be on b and c only.
    powerOff(cluster, 'b', 'a')
    expect(attach(cluster, 'a')?.reason).toBe('breaks-redundancy')

    await cluster.script('drbd b 9')
    cluster.settle()
    expect(statusOf(cluster).retiredNodes).toBeUndefined()
    expect(attach(cluster, 'a')).toBeUndefined()
  })

  it('needs consent for the sole copy, after which the remaining replica is current', async () => {
    const cluster = await withStaleSurvivor()
    expect(loseNode(cluster, 'a')?.message).toContain('only node "a" has the newest data')
    expect(loseNode(cluster, 'a', true)).toBeUndefined()

    cluster.settle()
    expect(attach(cluster, 'b')).toBeUndefined()
    cluster.settle()
    expect(told(cluster, 'b').primary).toBe(true)
  })

  it('needs consent for the second of two nodes that may share a write', async () => {
    const cluster = await withReplicas(3, ATTACH, 'volume detach v')
    powerOff(cluster, 'bc', 'a')
    expect(loseNode(cluster, 'c')).toBeUndefined()

    cluster.settle()
    expect(loseNode(cluster, 'b')?.message).toContain('only node "b" has the newest data')
  })

  it('needs consent for the second of them before the first is removed, too', async () => {
    const cluster = await withReplicas(3, ATTACH, 'volume detach v')
    powerOff(cluster, 'bc', 'a')
    expect(loseNode(cluster, 'c')).toBeUndefined()
    expect(loseNode(cluster, 'b')?.message).toContain('only node "b" has the newest data')
  })
})

describe('a writer without a replica', () => {
  const remoteOnF = (count: number) =>
    withReplicas(count, ...REMOTE_ACCESS, 'volume attach v --node f')

  it('is told to restore a backup only as the last resort if no replica has complete data', async () => {
    const { state } = await remoteOnF(2)
    const text = JSON.stringify(state.volumes.get('v')).replaceAll('UpToDate', 'Inconsistent')

    expect(whyNotWritable(state, JSON.parse(text))).toEqual({
      problem: 'f reaches no replica with every write',
      remedy: 'no replica reports complete data; if none returns, restore a backup',
    })
  })

  it('is on record while it writes, and its client is deleted afterwards', async () => {
    const cluster = await remoteOnF(2)
    expect(soleCopiesOf(cluster)).toEqual(['f Guarded remote'])

    await cluster.script('volume detach v')
    expect(desiredOn(cluster, 'f')?.intent).toBe('Present')

    cluster.settle()
    expect([desiredOn(cluster, 'f'), soleCopiesOf(cluster)]).toEqual([undefined, []])
  })

  it('is no sole copy of its own while its disk is missing', async () => {
    const cluster = await withReplicas(2, ...REMOTE_ACCESS, ATTACH)
    powerOff(cluster, 'b', 'aa')
    await cluster.script('volume detach v')
    report(cluster, 'a', { without: 'b' })

    await cluster.script('volume attach v --node f')
    await cluster.script('replica add v --node f')
    report(cluster, 'a', { without: 'b' })
    report(cluster, 'f', { without: 'b', disk: 'Diskless' })

    expect([writersOf(cluster), soleCopiesOf(cluster)]).toEqual([['f Waiting'], ['a Guarded']])
  })

  it('names the replica that has its writes when it detaches', async () => {
    const cluster = await remoteOnF(2)
    powerOff(cluster, 'a', 'bf')
    await cluster.script('volume detach v')
    cluster.settle()
    expect(soleCopiesOf(cluster)).toEqual(['b Guarded'])
  })

  it('is replaced only when all data replicas have been compared', async () => {
    const cluster = await remoteOnF(3)
    powerOff(cluster, 'cf', 'ab')
    await cluster.script('node confirm-off f')
    cluster.settle()
    expect(attach(cluster, 'a')?.details?.[0]).toContain('c may have writes that a lacks')

    await cluster.script('drbd c 9')
    cluster.settle()
    await cluster.script(ATTACH)
    cluster.settle()
    expect(told(cluster, 'a').primary).toBe(true)
  })

  it('has forgotten its writes after a reboot, and needs a new proof', async () => {
    const cluster = await remoteOnF(2)
    const hello = helloOf('f', { bootId: 'boot-2', replication: drbdOf('f', 9) })
    cluster.run('RecordHello', 'f', { hello, address: '' })
    report(cluster, 'a', { without: 'b' })
    report(cluster, 'f', { without: 'b', role: 'Secondary' })
    expect(told(cluster, 'f').unconfirmed).toBe(true)

    cluster.settle()
    expect(writersOf(cluster)).toEqual(['f Attached'])
  })
})
