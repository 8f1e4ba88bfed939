import {
  FIRST_SCHEMA_WITH_POSITIONS,
  RECORD_SCHEMAS,
  type RecordSchemas,
  storedSchemaVersions,
} from '@keelson/coordinator/state'
import { type MemoryDisk, readAll } from '@keelson/coordinator/store'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { checkNodeLog } from '../../coordinator/src/store/archive/node-log.ts'
import { contentOf, type Keeper, type Rig, startRig } from './rig.ts'

const { newest } = RECORD_SCHEMAS
const LIMITS = { logBytes: 8_000, tailBytes: 4_000 }

/** A release before the archive, this one, and one that rewrites the tokens. */
const RELEASES: readonly RecordSchemas[] = [
  { ...RECORD_SCHEMAS, newest: FIRST_SCHEMA_WITH_POSITIONS - 1 },
  RECORD_SCHEMAS,
  {
    ...RECORD_SCHEMAS,
    newest: newest + 1,
    encode: (write, form) =>
      RECORD_SCHEMAS.encode(write, Math.min(form, newest)).replace(/\d+/, String(form)),
    decode: (kind, id, text) =>
      RECORD_SCHEMAS.decode(kind, id, text.replace(`{"v":${newest + 1}`, `{"v":${newest}`)),
    changedKinds: (from, to) =>
      to > newest ? ['userToken'] : RECORD_SCHEMAS.changedKinds(from, to),
  },
]

const ACTIONS = [
  'createTokens',
  'createTokens',
  'createTokens',
  'deleteToken',
  'disconnect',
  'connect',
  'powerCut',
  'slowDisk',
  'fullDisk',
  'repairDisk',
  'changeLeader',
  'loseResponse',
  'editOffline',
  'upgrade',
  'addNode',
  'deleteNode',
  'wait',
] as const

interface Step {
  readonly action: (typeof ACTIONS)[number]
  readonly number: number
}

const steps = fc.array(fc.record({ action: fc.constantFrom(...ACTIONS), number: fc.nat(20) }), {
  minLength: 25,
  maxLength: 50,
})

it('a replay equals the store at the same position, after any faults', async () => {
  let compared = 0
  await fc.assert(
    fc.asyncProperty(
      fc.integer({ min: 3, max: 6 }),
      fc.nat(1),
      steps,
      async (nodes, release, script) => {
        compared += await runSteps(nodes, release, script)
      },
    ),
    { numRuns: 25, endOnFailure: true },
  )

  expect(compared).toBeGreaterThan(500)
})

/** Returns the number of logs that it has compared with the store. */
async function runSteps(nodes: number, firstRelease: number, script: readonly Step[]) {
  /** What the store has held, by position. A restore gives a position a second content. */
  const history = new Map<string, Map<string, string>>()
  let previous = new Map<string, string>()
  let losesResponse = false
  let release = firstRelease
  let tokens = 0

  const rig = await startRig({
    nodes,
    limits: LIMITS,
    forms: RELEASES[release]!,
    faults: (disk) => ({
      beforeCommit() {
        previous = contentOf(disk)
        return undefined
      },
      afterCommit({ operations }, revision) {
        const content = new Map(previous)
        for (const operation of operations) {
          if (operation.type === 'put') content.set(operation.key, operation.value)
          else content.delete(operation.key)
        }

        history.set(markOf(content, revision), content)
        previous = content
        if (!losesResponse || revision < disk.revision) return undefined

        losesResponse = false
        return new KeelsonError('UNAVAILABLE', 'the response is lost')
      },
    }),
  })

  async function connectAll(): Promise<void> {
    for (const keeper of rig.keepers) await keeper.connect()
  }

  async function take({ action, number }: Step): Promise<void> {
    const keeper = rig.keepers[number % rig.keepers.length]!

    switch (action) {
      case 'createTokens':
        for (let count = 0; count <= number; count++) await rig.createToken(`t${++tokens}`)
        return
      case 'deleteToken':
        return rig.submit('DeleteUserToken', { id: `t${tokens - number}` }).catch(ignoreRefusal)
      case 'disconnect':
        return keeper.disconnect()
      case 'connect':
        return keeper.connect()
      case 'powerCut':
        keeper.disconnect()
        keeper.disk.tear()
        return keeper.connect()
      case 'slowDisk':
        keeper.delayMs = number * 40
        return
      case 'fullDisk':
        keeper.isFull = true
        return
      case 'repairDisk':
        return repair(keeper)
      case 'changeLeader':
        return rig.changeLeader().then(connectAll)
      case 'loseResponse':
        losesResponse = true
        await rig.createToken(`t${++tokens}`).catch(() => undefined)
        return rig.changeLeader().then(connectAll)
      case 'editOffline':
        await rig.changeLeader(() => {
          dropTokens(rig.disk)
          history.set(markOf(contentOf(rig.disk), rig.disk.revision), contentOf(rig.disk))
        })

        return connectAll()
      case 'upgrade':
        release = Math.min(release + 1, RELEASES.length - 1)
        await rig.changeLeader(undefined, RELEASES[release]).then(connectAll)
        return rig.clock.run(6_000)
      case 'addNode':
        return void (await rig.addNode())
      case 'deleteNode':
        keeper.disconnect()
        await rig.clock.run(16_000)
        return rig.submit('DeleteNode', { node: keeper.node }).catch(ignoreRefusal)
      case 'wait':
        return rig.clock.run(number * 500)
    }
  }

  const seen = new Map<Keeper, number>()
  let compared = 0
  for (const step of script) {
    await take(step)
    await rig.clock.run(step.number)

    for (const keeper of rig.keepers) {
      const bytes = keeper.disk.read()
      if (!bytes || seen.get(keeper) === bytes.length) continue

      seen.set(keeper, bytes.length)

      const log = checkNodeLog(rig.key, keeper.node, bytes)
      const { revision, sequence, term } = log.last.end
      expect(log.apply?.()).toEqual(history.get(`${term}/${sequence}/${revision}`))
      compared++
    }
  }

  if (release === 0) await take({ action: 'upgrade', number: 0 })

  rig.keepers.forEach(repair)
  await connectAll()
  await rig.clock.run(21_000)
  await expectRecoverable(rig, RELEASES[Math.max(release, 1)]!)
  return compared
}

async function expectRecoverable(rig: Rig, forms: RecordSchemas): Promise<void> {
  const { archive, pipeline } = rig.term()
  await rig.complete(archive!.settled())
  expect(storedSchemaVersions(pipeline.state.cluster.get('info')).written).toBe(forms.newest)

  const { keepers } = archive!.status()
  expect(keepers.map(({ phase }) => phase)).toEqual(
    Array(Math.min(5, pipeline.state.nodes.size)).fill('Current'),
  )

  for (const { disk, node } of rig.keepers.filter((one) => pipeline.state.nodes.has(one.node))) {
    const log = disk.read()
    const isKeeper = keepers.some((keeper) => keeper.node === node)
    expect(log && checkNodeLog(rig.key, node, log).apply?.()).toEqual(
      isKeeper ? contentOf(rig.disk) : undefined,
    )
  }

  if (keepers.length === 0) return

  if (forms.newest > newest) {
    return expect(rig.replay()).rejects.toMatchObject({ reason: 'newer-records' })
  }

  const { records } = await readAll((await rig.replay()).store, '')
  expect(new Map(records.map(({ key, value }) => [key, value]))).toEqual(contentOf(rig.disk))
}

function markOf(content: ReadonlyMap<string, string>, revision: number): string {
  const { sequence, term } = JSON.parse(content.get('position/current') ?? '{"r":{}}').r
  return `${term}/${sequence}/${revision}`
}

/** As a restore does, which keeps the position. */
function dropTokens(disk: MemoryDisk): void {
  disk.revision += 3

  for (const key of disk.records.keys()) {
    if (key.startsWith('userToken/')) disk.records.delete(key)
  }
}

function repair(keeper: Keeper): void {
  keeper.delayMs = 0
  keeper.isFull = false
}

function ignoreRefusal(error: unknown): void {
  if (!isCode(error, 'NOT_FOUND') && !isCode(error, 'FAILED_PRECONDITION')) throw error
}
