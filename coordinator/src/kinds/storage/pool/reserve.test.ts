/** A copy fails, and frees its space, when other volumes fill its pool to the reserve. */
import { expect, it } from 'vitest'
import {
  changePool,
  fillVolume,
  type ModelCluster,
  prepareCluster,
  runSteps,
  SCENARIOS,
} from '../../../testing/operations/index.ts'

const GIB = 2 ** 30
const SNAPSHOT = 'snapshot create s --volume v'

function fillPools(cluster: ModelCluster, ids: readonly string[]): void {
  for (const id of ids) changePool(cluster, id, { freeBytes: 4 * GIB })
}

function advance({ run, state }: ModelCluster, kind: string) {
  const { name } = state.runningOperations().find((one) => one.kind === kind)!.meta
  run('AdvanceOperation', name, { name })
  return state.operations.get(name)!
}

/** The volume v has 1 GiB of data on a and b. No pool shares blocks. */
async function prepare(...lines: string[]): Promise<ModelCluster> {
  const cluster = await prepareCluster({})
  fillVolume(cluster, 'v', GIB)
  if (lines.length > 0) await cluster.script(...lines)

  cluster.settle()
  fillVolume(cluster, 'v', GIB)

  for (const id of cluster.state.pools.sortedIds()) changePool(cluster, id, { reflink: false })
  return cluster
}

it.each([
  ['VolumeClone', [], 'volume clone v --to copy', 'a/p'],
  ['SnapshotRestore', [SNAPSHOT], 'snapshot restore s --volume copy', 'b/p'],
  ['SnapshotCreate', [], SNAPSHOT, 'a/p'],
  ['ReplicaAdd', [], 'replica add v --node e', 'e/p'],
  ['VolumeMove', [], 'volume move v --from a --to e', 'e/p'],
])('%s stops at the reserve', async (kind, before, start, pool) => {
  const cluster = await prepare(...before)
  const promised = (): number[] =>
    cluster.state.nodeIndex.candidates().map(({ promisedBytes }) => promisedBytes)

  const promisedBefore = promised()
  await cluster.script(start)
  expect(advance(cluster, kind).phase).toBe('Running')

  fillPools(cluster, [pool])
  expect(advance(cluster, kind)).toMatchObject({
    phase: 'Failed',
    message: `pool ${pool} has only 4 GiB of free space left, which its other volumes need`,
  })

  cluster.settle()
  expect(promised()).toEqual(promisedBefore)
})

it('a backup restore stops at the reserve, and its volume is deleted', async () => {
  const [scenario] = SCENARIOS.BackupRestore
  const cluster = await prepareCluster(scenario)
  await runSteps(cluster, scenario.start)

  fillPools(cluster, cluster.state.pools.sortedIds())
  expect(advance(cluster, 'BackupRestore').phase).toBe('Failed')

  cluster.settle()
  expect(cluster.state.volumes.sortedIds()).toEqual(['v'])
})

it('a move out of a full pool continues', async () => {
  const cluster = await prepare()
  await cluster.script('volume move v --from a --to e')

  fillPools(cluster, ['a/p', 'b/p'])
  expect(advance(cluster, 'VolumeMove').phase).toBe('Running')
})

it('refuses a snapshot whose full copy would use the reserve', async () => {
  const cluster = await prepare()
  changePool(cluster, 'a/p', { freeBytes: 5.5 * GIB }, 1_000)

  await expect(cluster.script(SNAPSHOT)).rejects.toThrow(
    'a snapshot of volume "v" does not fit in pool a/p: the copy needs 1 GiB',
  )
})
