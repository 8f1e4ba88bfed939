import { expect, it } from 'vitest'
import { changePool, prepareCluster } from '../../testing/operations/index.ts'
import { mixedSectorVolumes, overcommittedPools } from './pool-promises.ts'

it('reports a pool that is overcommitted until someone chooses that, or its volumes fit', async () => {
  const cluster = await prepareCluster({})
  const subjects = (): string[] =>
    overcommittedPools(cluster.state).flatMap(({ cases, reason }) =>
      cases.map(({ subject }) => `${reason} ${subject}`),
    )

  const setRatio = (overcommitPercent: number): void =>
    void cluster.run('SetPoolOvercommit', 'p', { name: 'p', node: 'f', overcommitPercent })

  changePool(cluster, 'f/p', {}, 200)
  expect(subjects()).toEqual([])

  await cluster.script('volume create large --size 150GiB --replicas 1 --nodes f')
  expect(subjects()).toEqual(['PoolOvercommitted pool/f/p'])

  setRatio(200)
  expect(subjects()).toEqual([])

  setRatio(100)
  expect(subjects()).toEqual(['PoolTooSmall pool/f/p'])

  await cluster.script('volume delete large')
  cluster.settle()
  expect(subjects()).toEqual([])
})

it('reports a volume with mixed sector sizes, and the replica to move', async () => {
  const cluster = await prepareCluster({})
  changePool(cluster, 'b/p', { sectorBytes: 4096 })
  expect(mixedSectorVolumes(cluster.state).cases).toEqual([])

  changePool(cluster, 'a/p', { sectorBytes: 512 })
  expect(mixedSectorVolumes(cluster.state).cases).toEqual([
    { subject: 'volume/v', message: expect.stringContaining('volume replica migrate v --node b') },
  ])
})
