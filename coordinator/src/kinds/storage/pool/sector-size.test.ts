/** No request gives a volume replicas with different sector sizes, or changes the size under it. */
import { isDiskful } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { changePool, type ModelCluster, prepareCluster } from '../../../testing/operations/index.ts'

const REFUSAL = /pool has 4096-byte sectors, the volume's data and other replicas need 512/

/** The volume v is on a and b, or only on a. The pools of the `large` nodes have 4Kn disks. */
async function prepare(large: string, layout?: 'unreplicated'): Promise<ModelCluster> {
  const cluster = await prepareCluster({ ...(layout && { layout }) })
  for (const id of cluster.state.pools.sortedIds()) {
    changePool(cluster, id, { sectorBytes: large.includes(id[0]!) ? 4096 : 512 })
  }

  return cluster
}

function nodesOf({ state }: ModelCluster, name: string): string {
  const { replicas } = state.volumes.get(name)!.status
  const nodes = replicas.filter(isDiskful).map(({ node }) => node)
  return nodes.sort().join('')
}

it('places all replicas of a new volume on one sector size', async () => {
  const cluster = await prepare('cdef')
  for (const name of ['p', 'q', 'r', 's']) {
    await cluster.script(`volume create ${name} --size 1GiB --replicas 3`)
    expect(nodesOf(cluster, name)).toMatch(/^[c-f]{3}$/)
  }

  await expect(
    cluster.script('volume create x --size 1GiB --replicas 2 --nodes a,c'),
  ).rejects.toThrow(REFUSAL)
})

it.each([
  'replica add v --node e',
  'volume move v --from a --to e',
  'volume clone v --to copy --replicas 3',
])('refuses "%s" onto other sectors', async (line) => {
  const cluster = await prepare('cdef')
  await expect(cluster.script(line)).rejects.toThrow(REFUSAL)
})

it('heals and drains only to the pool with the same sectors', async () => {
  const drained = await prepare('cde')
  drained.run('DrainNode', 'a', { node: 'a', concurrency: 0 })
  drained.settle()
  expect(nodesOf(drained, 'v')).toBe('bf')

  const healed = await prepare('cde')
  await healed.script('node offline a')
  healed.wait(120)
  expect(nodesOf(healed, 'v')).toMatch(/^a?bf$/)
})

it('changes the sectors under a volume only if it is the disk of a stopped VM', async () => {
  const cluster = await prepare('e', 'unreplicated')
  const request = { volume: 'v', nodes: ['e'] }
  expect(JSON.stringify(cluster.attempt('MigrateVolume', request))).toMatch(REFUSAL)
  await expect(cluster.script('volume move v --from a --to e')).rejects.toThrow(REFUSAL)

  await cluster.script('vm create web --volumes v --policy Halted')
  cluster.settle()
  expect(cluster.attempt('MigrateVolume', request)).toBeUndefined()
})

it('does not pass the mixed sectors of a volume on to its clone', async () => {
  const cluster = await prepare('bde')
  await cluster.script('volume clone v --to copy')
  cluster.settle()
  expect(nodesOf(cluster, 'copy')).toMatch(/^a[cf]$/)
  expect(cluster.state.volumes.get('copy')?.status.phase).toBe('Ready')
})

it('lets a mixed volume move to the smaller sectors only', async () => {
  const cluster = await prepare('bde')
  await expect(cluster.script('volume move v --from b --to e')).rejects.toThrow(REFUSAL)

  await cluster.script('volume move v --from b')
  cluster.settle()
  expect(nodesOf(cluster, 'v')).toMatch(/^a[cf]$/)
})

it('gives a volume with default settings as many replicas as one sector size allows', async () => {
  const cluster = await prepare('c')
  await cluster.script(
    'node cordon d',
    'node cordon e',
    'node cordon f',
    'volume create x --size 1GiB',
  )
  expect(nodesOf(cluster, 'x')).toBe('ab')
})
