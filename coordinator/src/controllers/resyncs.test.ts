import type { ObservedReplica } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createClusterState } from '../state/index.ts'
import { createAdmission, createPipeline } from '../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../store/index.ts'
import {
  convergedReport,
  createStamps,
  helloOf,
  initializeCluster,
  populate,
} from '../testing/index.ts'
import { createResyncController } from './resyncs.ts'

const MIB = 2 ** 20
const DRBD = { moduleVersion: '9.2.14', toolsVersion: '9.22.0', maximumReplicas: 8, quorum: true }

/** Volumes a, b and c with replicas on n0 and n1, and a keeper for them. */
async function start() {
  const clock = createFakeClock()
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const parts = { store, state, checked: true, onFailure: () => undefined }
  const pipeline = createPipeline(parts)
  const admission = createAdmission({ clock, rng: seededRng(1) })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)

  for (const node of ['n0', 'n1']) {
    const replication = { ...DRBD, address: `address of ${node}`, limits: [] }
    const hello = helloOf(node, { replication })
    await pipeline.submit(admission.plain('RecordHello', node, { hello, address: '' }))
  }

  const spec = { sizeBytes: 1024 * MIB, storageClass: '', pool: '', replicas: 2 }
  for (const name of ['a', 'b', 'c']) {
    const rest = { nodes: ['n0', 'n1'], sourceSnapshot: '' }
    const fields = { name, labels: {}, spec: { ...spec, ...rest } }
    await pipeline.submit(admission.plain('CreateVolume', 'user/ada', fields))
  }

  /** The host reports how much its copies lack; those not named are whole. */
  async function report(node: string, leftMib: Readonly<Record<string, number>> = {}) {
    const faithful = convergedReport(state, node)
    const replicas = faithful.replicas.map((replica) => {
      const left = leftMib[state.nodeIndex.volumeByUid(replica.volumeUid) ?? '']
      return left === undefined ? replica : lacking(replica, left * MIB)
    })

    const observed = { ...faithful, replicas }
    await pipeline.submit(admission.plain('RecordObserved', node, { node, observed }))
  }

  await report('n0')
  await report('n1')

  const keeper = createResyncController({ admission, pipeline })
  const pass = () => keeper.pass(new AbortController().signal)
  return { admission, clock, keeper, pass, pipeline, report }
}

function lacking(replica: ObservedReplica, outOfSyncBytes: number): ObservedReplica {
  const { peers, ...rest } = replica.replication!
  const copied = peers.map((peer) => ({ ...peer, replication: 'SyncTarget', outOfSyncBytes }))
  return { ...replica, replication: { ...rest, disk: 'Inconsistent', peers: copied } }
}

describe('the resync controller', () => {
  // MiB that are left, by the second of the report; then MiB a second.
  it.each([
    ['computes no rate from a single report', { 0: 900 }, 0],
    ['computes the rate between reports', { 0: 900, 10: 800 }, 10],
    ['ignores reports older than a minute', { 0: 900, 50: 800, 100: 750 }, 1],
    ['uses the last two reports if reports are rare', { 0: 900, 100: 700 }, 2],
    ['computes no rate while the backlog grows', { 0: 500, 10: 600 }, 0],
  ] as const)('%s', async (_name, told, mibPerSecond) => {
    const reports = Object.entries(told)
    const { clock, keeper, pass, report } = await start()
    const beginsAt = clock.now()
    for (const [second, left] of reports) {
      await clock.advance(beginsAt + Number(second) * 1_000 - clock.now())
      await report('n1', { a: left })
      await pass()
    }

    const left = reports.at(-1)![1]
    const doneAt = clock.now() + (left / mibPerSecond) * 1_000
    expect(keeper.list()).toEqual([
      {
        volume: 'a',
        fromNode: 'n0',
        toNode: 'n1',
        priority: 0,
        state: 'Running',
        remainingBytes: left * MIB,
        rateBytes: mibPerSecond * MIB,
        ...(mibPerSecond > 0 && { expectedAt: doneAt }),
      },
    ])
  })

  it('runs two resyncs at once, and starts the third when one finishes', async () => {
    const { keeper, pass, pipeline, report } = await start()
    const states = () => keeper.list().map(({ state, volume }) => `${volume} ${state}`)
    await report('n1', { a: 100, b: 300, c: 200 })
    await pass()
    expect(states()).toEqual(['a Running', 'c Running', 'b Waiting'])

    const { revision } = pipeline.state
    await pass()
    expect(pipeline.state.revision).toBe(revision)
    await report('n1', { b: 300, c: 100 })
    await pass()
    expect(states()).toEqual(['c Running', 'b Running'])
  })
})
