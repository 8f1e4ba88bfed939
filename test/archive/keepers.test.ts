import { randomBytes } from 'node:crypto'
import { DEFAULT_ARCHIVE_LIMITS } from '@keelson/coordinator/nodes/archive'
import { RACK_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../coordinator/src/api/findings.ts'
import { checkNodeLog } from '../../coordinator/src/store/archive/node-log.ts'
import { contentOf, type Keeper, type Rig, startRig } from './rig.ts'

const { patienceMs } = DEFAULT_ARCHIVE_LIMITS
const HANGS_MS = 1e9
/** A commit, and the time for which the dispatcher gathers changes. */
const USUAL_MS = 10

/** Gives a node a new desired state, and returns the time until that has arrived. */
async function timeOrder(rig: Rig, keeper: Keeper): Promise<number> {
  const [began, count] = [rig.clock.now(), keeper.orders.length]
  await rig.submit('RefreshDocuments', { nodes: [keeper.node] })
  while (keeper.orders.length === count) await rig.clock.run(1)
  return keeper.orders[count]!.time - began
}

async function timeResponse(rig: Rig, token: string): Promise<number> {
  const began = rig.clock.now()
  await rig.createToken(token)
  await rig.complete(rig.term().archive!.settled())
  return rig.clock.now() - began
}

function archivedSequence({ key }: Rig, { disk, node }: Keeper): number {
  return checkNodeLog(key, node, disk.read()!).last.end.sequence
}

function phasesOf(rig: Rig): string {
  const { keepers } = rig.term().archive!.status()
  return keepers.map(({ node, phase }) => `${node} ${phase}`).join(', ')
}

async function findingsOf(rig: Rig): Promise<string[]> {
  const times = { now: rig.clock.now(), caExpiresAt: Number.POSITIVE_INFINITY }
  return collectFindings(rig.term(), await rig.term().store.status(), times)
    .filter(({ reason }) => /Archive/.test(reason))
    .map(({ effect, summary }) => `${summary}: ${effect}`)
}

describe('an order', () => {
  it('waits for a majority of the keepers, but not for the rest', async () => {
    const rig = await startRig({ nodes: 6 })
    for (const [index, delayMs] of [20, 40, 60, 200, 200].entries()) {
      rig.keepers[index]!.delayMs = delayMs
    }

    const outsider = rig.keepers[5]!
    const tookMs = await timeOrder(rig, outsider)
    expect(tookMs).toBeGreaterThanOrEqual(60)
    expect(tookMs).toBeLessThan(60 + USUAL_MS)

    const { sequence } = outsider.orders.at(-1)!.desired.position!
    const holders = rig.keepers.slice(0, 5).filter((one) => archivedSequence(rig, one) >= sequence)
    expect(holders).toHaveLength(3)
    expect(outsider.disk.read()).toBeUndefined()
  })

  it('reaches a keeper only after its own log, even if the others are faster', async () => {
    const rig = await startRig()
    const slow = rig.keepers[0]!
    slow.delayMs = 100

    await rig.createToken('under-way')
    void rig.term().archive!.settled()
    await timeOrder(rig, slow)
    expect(archivedSequence(rig, slow)).toBe(slow.orders.at(-1)!.desired.position!.sequence)
  })
})

describe.each<[string, (keeper: Keeper) => void, string]>([
  ['slow', (keeper) => Object.assign(keeper, { delayMs: 5_000 }), 'Behind'],
  ['hung', (keeper) => Object.assign(keeper, { delayMs: HANGS_MS }), 'Behind'],
  ['full', (keeper) => Object.assign(keeper, { isFull: true }), 'Failed'],
  ['dead', (keeper) => keeper.disconnect(), 'Offline'],
])('%s keepers', (_, breakKeeper, phase) => {
  it('delay nothing as a minority', async () => {
    const rig = await startRig()
    breakKeeper(rig.keepers[2]!)

    expect(await timeOrder(rig, rig.keepers[0]!)).toBeLessThan(USUAL_MS)
    expect(await timeResponse(rig, 'token')).toBeLessThan(USUAL_MS)
  })

  it('delay one order for a moment as a majority, and nothing afterward', async () => {
    const rig = await startRig()
    const [healthy, ...others] = rig.keepers
    others.forEach(breakKeeper)

    expect(await timeOrder(rig, healthy!)).toBeLessThan(patienceMs + USUAL_MS)

    for (let second = 0; second < 12; second++) {
      expect(await timeOrder(rig, healthy!)).toBeLessThan(USUAL_MS)
      expect(await timeResponse(rig, `token-${second}`)).toBeLessThan(USUAL_MS)
      await rig.clock.run(1_000)
    }

    expect(phasesOf(rig)).toBe(`n1 Current, n2 ${phase}, n3 ${phase}`)
    expect(await (await rig.replay()).store.get('userToken/token-11')).toBeDefined()
  })
})

it('a node whose archive hangs gets its own orders after a moment', async () => {
  const rig = await startRig()
  const keeper = rig.keepers[0]!
  keeper.delayMs = HANGS_MS

  expect(await timeOrder(rig, keeper)).toBeLessThan(patienceMs + USUAL_MS)

  for (let count = 0; count < 40; count++) {
    expect(await timeOrder(rig, keeper)).toBeLessThan(USUAL_MS)
  }
})

it('status and findings name full keepers, until they have room again', async () => {
  const rig = await startRig({ nodes: 2 })
  for (const keeper of rig.keepers) keeper.isFull = true

  await rig.createToken('token')
  await rig.clock.run(75_000)
  expect(rig.term().archive!.status()).toMatchObject({
    recoverable: false,
    problem: 'no connected node has the latest changes',
  })
  expect(await findingsOf(rig)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^No node has the latest cluster state in its archive/),
      expect.stringMatching(/^2 nodes cannot archive the cluster state: .*no space left on device/),
    ]),
  )

  for (const keeper of rig.keepers) keeper.isFull = false
  await rig.clock.run(100_000)
  expect(phasesOf(rig)).toBe('n1 Current, n2 Current')
  expect(await findingsOf(rig)).toEqual([])
  expect(await (await rig.replay()).store.get('userToken/token')).toBeDefined()
})

it('a log stays within its bound, however many transactions there are', async () => {
  const logBytes = 20_000
  const rig = await startRig({ nodes: 1, limits: { logBytes, tailBytes: logBytes / 2 } })
  const keeper = rig.keepers[0]!
  const startBytes = keeper.disk.read()!.length

  for (let count = 0; count < 300; count++) {
    await timeOrder(rig, keeper)
    expect(keeper.disk.read()!.length).toBeLessThan(startBytes + logBytes + 2_000)
  }

  expect(keeper.checkpoints).toBeGreaterThan(5)
  expect(keeper.checkpoints).toBeLessThan(30)
})

it('a checkpoint of many messages arrives while transactions go on', async () => {
  const rig = await startRig({ nodes: 1 })
  const keeper = rig.keepers[0]!
  for (let count = 0; count < 12; count++) {
    const secretSha256 = randomBytes(100_000).toString('hex')
    await rig.submit('CreateUserToken', {
      id: `t${count}`,
      secretSha256,
      user: 'ada',
      role: 'viewer',
    })
  }

  keeper.disk.tear()
  keeper.delayMs = 100
  await keeper.connect()
  for (let count = 0; count < 10; count++) await timeResponse(rig, `during-${count}`)
  await rig.clock.run(2_000)

  expect(keeper.checkpoints).toBe(2)
  expect(checkNodeLog(rig.key, 'n1', keeper.disk.read()!).apply?.()).toEqual(contentOf(rig.disk))
})

it('a new leader, or a new session, continues a log without a checkpoint', async () => {
  const rig = await startRig()
  rig.keepers[0]!.disconnect()
  await rig.createToken('missed')
  await rig.keepers[0]!.connect()
  await rig.clock.run(1_000)

  await rig.changeLeader()
  await rig.createToken('next-term')
  for (const keeper of rig.keepers) await keeper.connect()

  expect(rig.keepers.map(({ checkpoints }) => checkpoints)).toEqual([1, 1, 1])

  const { store, summary } = await rig.replay()
  expect(summary.archives.map(({ standing }) => standing)).not.toContain('Diverged')
  expect(await store.get('userToken/missed')).toBeDefined()
  expect(await store.get('userToken/next-term')).toBeDefined()
})

describe('a large cluster', () => {
  it('replaces a keeper that stays away, but not one that reboots', async () => {
    const rig = await startRig({ nodes: 6 })
    rig.keepers[1]!.disconnect()

    await rig.clock.run(300_000)
    expect(phasesOf(rig)).toBe('n1 Current, n2 Offline, n3 Current, n4 Current, n5 Current')

    await rig.clock.run(330_000)
    expect(phasesOf(rig)).toBe('n1 Current, n3 Current, n4 Current, n5 Current, n6 Current')

    await rig.keepers[1]!.connect()
    await rig.clock.run(25_000)
    expect(phasesOf(rig)).toBe('n1 Current, n2 Current, n3 Current, n4 Current, n5 Current')
    expect(rig.keepers[5]!.disk.read()).toBeUndefined()
  })

  it('spreads the keepers over its racks', async () => {
    const rig = await startRig({ nodes: 5 })
    await rig.addNode({ [RACK_LABEL]: 'b' })
    await rig.addNode({ [RACK_LABEL]: 'c' })

    await rig.clock.run(11_000)
    expect(phasesOf(rig)).toBe('n1 Current, n2 Current, n3 Current, n6 Current, n7 Current')
  })
})
