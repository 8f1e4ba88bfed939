import { EVICTS_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../tenancy/fixture.ts'

interface Drain {
  readonly operation?: string
  readonly planId?: string
  readonly steps?: readonly { readonly subject: string; readonly toNode: string }[]
}

const GIB = 2 ** 30

/** A node with a replica of volume "a", and its drain plan as it was shown to the user. */
async function show(
  prepare: (cluster: Cluster, node: string) => Promise<unknown> = async () => {},
) {
  const cluster = await startCluster()
  await create(cluster, 'a')

  const { node: host } = cluster.state.volumes.get('a')!.status.replicas[0]!
  await prepare(cluster, host)

  const drain = (request: object) =>
    cluster.ask('DrainNode', { name: host, ...request }) as Promise<Drain>

  const shown = await drain({ dryRun: true })
  const { planId, steps = [] } = shown
  expect(steps).toMatchObject([{ subject: 'volume/a' }])
  return { cluster, drain, host, planId, shown, toNode: steps[0]!.toNode }
}

async function create({ ask, report }: Cluster, name: string, nodes?: readonly string[]) {
  const spec = { sizeBytes: String(GIB), replicas: nodes?.length ?? 2, nodes }
  await ask('CreateVolume', { name, spec })
  await report()
}

describe('an approved drain plan', () => {
  it('runs exactly as it was shown, and only once', async () => {
    const { cluster, drain, planId, shown } = await show()
    expect(shown).toMatchObject({ planId: expect.stringMatching(/^drain-/) })

    const bandwidth = { bandwidthBytesPerSecond: String(50 * 2 ** 20) }
    const begun = await drain({ planId, ...bandwidth })
    expect(begun.steps).toEqual(shown.steps)

    const { approved, limits, plan } = cluster.state.rebalances.get(begun.operation!)!
    expect([approved, limits.bandwidthBytesPerSecond]).toEqual([planId, 50 * 2 ** 20])
    expect(plan.moves).toMatchObject(
      shown.steps!.map(({ subject, toNode }) => ({ subject, toNode })),
    )

    // A client that got no response retries.
    expect((await drain({ planId })).operation).toBe(begun.operation)
    expect(cluster.state.rebalances.size).toBe(1)
  })

  const changes: [
    what: string,
    change: (shown: Awaited<ReturnType<typeof show>>) => Promise<unknown>,
    why: string,
  ][] = [
    [
      'a volume was added',
      ({ cluster, host }) => create(cluster, 'late', [host]),
      'the plan does not include volume/late',
    ],
    [
      'a volume was deleted',
      async ({ cluster }) => {
        await cluster.ask('DeleteVolume', { name: 'a' })
        await cluster.report()
      },
      'volume/a is no longer on the node',
    ],
    [
      'a volume has grown',
      async ({ cluster }) => {
        await cluster.ask('ResizeVolume', { name: 'a', sizeBytes: String(2 * GIB) })
        await cluster.report()
      },
      'volume/a has 2 GiB to copy, not 1 GiB',
    ],
    [
      'the target node is cordoned',
      ({ cluster, toNode }) => cluster.ask('UpdateNode', { name: toNode, schedulable: false }),
      'volume/a cannot move to n',
    ],
  ]

  it.each(changes)('is refused when %s', async (_what, change, why) => {
    const scene = await show()
    await change(scene)
    await expect(scene.drain({ planId: scene.planId })).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      message: expect.stringContaining(`has changed since this was planned: ${why}`),
      details: ['plan again'],
    })
    expect(scene.cluster.state.nodes.get(scene.host)!.spec.schedulable).toBe(true)
    expect(scene.cluster.state.rebalances.size).toBe(0)
  })

  it('is refused during another drain, for another node, or if its ID is unknown', async () => {
    const { cluster, drain, planId, toNode } = await show()
    await expect(cluster.ask('DrainNode', { name: toNode, planId })).rejects.toThrow('is for n')
    await expect(drain({ planId: 'drain-0' })).rejects.toMatchObject({ code: 'NOT_FOUND' })
    await drain({})
    await expect(drain({ planId })).rejects.toThrow('is already being drained')
  })

  it("waits until the node's pods are evicted, and still has the same planned moves afterwards", async () => {
    const { cluster, drain, host, planId, shown } = await show(({ ask }, name) =>
      ask('UpdateNode', { name, setLabels: { [EVICTS_LABEL]: 'true' } }),
    )

    const { operation = '' } = await drain({ planId })
    const planned = () => cluster.state.rebalances.get(operation)!
    expect(planned()).toMatchObject({
      eviction: {},
      plan: { moves: shown.steps!.map(({ subject }) => ({ subject })) },
    })

    const before = planned().plan
    await cluster.ask('ReportEviction', { name: host, podsLeft: 0 })
    expect(planned().eviction).toBeUndefined()
    expect(planned().plan).toEqual(before)
  })
})
