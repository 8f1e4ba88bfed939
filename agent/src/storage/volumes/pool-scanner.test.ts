import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import { desiredPool, desiredReplica, desiredState } from './fixture.ts'
import { createTestReconciler } from './reconciler-fixture.ts'

type TestNode = ReturnType<typeof createTestReconciler>

interface Scan {
  durationMs: number
  timesOut?: boolean
}

const pools = [desiredPool('p1'), desiredPool('p2')]

/** Only the scans of p1 are slow. With `previous`, the agent restarts. */
async function start(scan: Scan, previous?: TestNode): Promise<TestNode> {
  await previous?.reconciler.stop()
  const desired = desiredState({ pools, replicas: [desiredReplica('v1')] })
  const node: TestNode = createTestReconciler(desired, {
    ...(previous && { disk: previous.disk, ledger: previous.ledger }),
    async before({ method, poolUid }) {
      if (method !== 'listPool' || poolUid !== 'p1' || scan.durationMs === 0) return

      // The first scan starts before `node` is assigned.
      await Promise.resolve()
      await sleep(node.clock, scan.durationMs)
      if (scan.timesOut) throw new KeelsonError('DEADLINE_EXCEEDED', 'lvs stalled')
    },
  })

  onTestFinished(node.reconciler.stop)
  await node.clock.advance(10)
  return node
}

/** The successive phases of the pool and its replica. */
async function phasesDuring(node: TestNode, seconds: number): Promise<string[]> {
  const seen: string[] = []
  for (let second = 0; second < seconds; second++) {
    await node.clock.advance(1_000)
    const phases = `${node.pool()?.phase} ${node.replica('v1')?.phase}`
    if (node.pool() && phases !== seen.at(-1)) seen.push(phases)
  }

  return seen
}

it('keeps replicas Ready even if every scan of their pool is slow', async () => {
  const scan = { durationMs: 0 }
  const node = await start(scan)
  scan.durationMs = 100_000
  expect(await phasesDuring(node, 400)).toEqual(['Ready Ready'])
})

it('does not fail replicas when the first scan after a restart is slow', async () => {
  const node = await start({ durationMs: 60_000 }, await start({ durationMs: 0 }))
  expect(await phasesDuring(node, 70)).toEqual(['Pending Pending', 'Ready Ready'])
})

it.each<[string, Scan]>([
  ['hangs', { durationMs: 300_000 }],
  ['keeps timing out', { durationMs: 30_000, timesOut: true }],
])(
  'reports a pool as Failed after its scan %s for two minutes, and as Ready once a scan succeeds',
  async (_, fault) => {
    const scan = { durationMs: 0 }
    const node = await start(scan)
    Object.assign(scan, fault)
    expect(await phasesDuring(node, 120)).toEqual(['Ready Ready'])
    expect(node.pool()?.message).toBe('scanning the pool takes more than 10 s')
    expect(await phasesDuring(node, 120)).toEqual(['Ready Ready', 'Failed Failed'])
    expect(node.pool()?.message).toContain('has not answered for 120 s')
    scan.durationMs = 0
    await node.clock.advance(120_000)
    expect(node.pool()).toMatchObject({ phase: 'Ready', message: '' })
    expect(node.replica('v1')?.phase).toBe('Ready')
  },
)

it('postpones storage steps in a pool whose scan is slow, but still runs those in other pools', async () => {
  const scan = { durationMs: 0 }
  const node = await start(scan)
  scan.durationMs = 60_000
  await node.clock.advance(40_000)

  const replicas = [desiredReplica('v2'), desiredReplica('v3', { poolUid: 'p2' })]
  node.want(desiredState({ generation: 2, pools, replicas }))
  await node.clock.advance(1_000)
  expect([node.replica('v2')?.phase, node.replica('v3')?.phase]).toEqual(['Pending', 'Ready'])
  await node.clock.advance(60_000)
  expect(node.replica('v2')?.phase).toBe('Ready')
})
