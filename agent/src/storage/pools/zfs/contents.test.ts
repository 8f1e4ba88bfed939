import { describe, expect, it } from 'vitest'
import type { PoolConfig } from '../driver.ts'
import { classifyDatasets, findSnapshotClones, snapshotsOn } from './contents.ts'
import { DATASET_COLUMNS, parseDatasets } from './dataset.ts'

const pool: PoolConfig = {
  uid: 'pool-a',
  name: 'local',
  kind: 'ZFS_THIN',
  path: 'tank',
  clusterId: 'cluster-a',
}

/** A line of `zfs list` output. A dataset also inherits its parent's user properties. */
function line(name: string, type: string, fields: Readonly<Record<string, string>> = {}): string {
  const inherited = {
    'keelson:pool': 'pool-a',
    'keelson:cluster': 'cluster-a',
    'keelson:kind': 'ZFS_THIN',
    'keelson:name': 'local',
  }

  const values: Record<string, string> = { name, type, ...inherited, ...fields }
  return DATASET_COLUMNS.split(',')
    .map((column) => values[column] ?? '-')
    .join('\t')
}

const LISTING = [
  line('tank/keelson', 'filesystem', { available: '900', used: '100' }),
  line('tank/keelson/volume.a', 'volume', { 'keelson:volume': 'a', usedbydataset: '5' }),
  line('tank/keelson/volume.a@young', 'snapshot', {
    'keelson:volume': 'a',
    'keelson:snapshot': 'young',
    createtxg: '20',
  }),
  line('tank/keelson/volume.a@old', 'snapshot', {
    'keelson:volume': 'a',
    'keelson:snapshot': 'old',
    createtxg: '10',
  }),
  line('tank/keelson/volume.a@trash.77.5', 'snapshot', { 'keelson:snapshot': 'gone', used: '3' }),
  line('tank/keelson/volume.a@daily', 'snapshot', { 'keelson:volume': 'a' }),
  line('tank/keelson/volume.b', 'volume', {
    'keelson:volume': 'b',
    origin: 'tank/keelson/volume.a@old',
  }),
  line('tank/keelson/volume.c', 'volume'),
  line('tank/keelson/volume.c@x', 'snapshot', { 'keelson:snapshot': 'x' }),
  line('tank/keelson/trash.99.123.d', 'volume', {
    'keelson:volume': 'd',
    usedbydataset: '2',
    usedbyrefreservation: '40',
  }),
  line('tank/keelson/husk.124.e', 'volume', { 'keelson:volume': 'e' }),
  line('tank/keelson/photos', 'filesystem'),
  line('tank/keelson/photos/volume.f', 'volume', { 'keelson:volume': 'f' }),
].join('\n')

describe('the datasets of a pool', () => {
  const contents = classifyDatasets(pool, parseDatasets(`${LISTING}\n`))
  if (contents === undefined) throw new Error('no pool')

  it('are the same for another cluster, but only once it has adopted the pool by its UID', () => {
    const classify = (changes: Partial<PoolConfig>) =>
      classifyDatasets({ ...pool, clusterId: 'new', ...changes }, parseDatasets(`${LISTING}\n`))

    expect(classify({ adopted: true, name: 'renamed' })).toEqual(contents)
    expect(() => classify({})).toThrow('of cluster cluster-a')
    expect(() => classify({ adopted: true, uid: 'pool-z' })).toThrow('belongs to pool local')
  })

  it('are classified as volumes, snapshots, trash or unmanaged by their names and ZFS user properties', () => {
    expect(contents.base).toMatchObject({ availableBytes: 900, usedBytes: 100 })
    expect(contents.volumes.map((volume) => volume.uid)).toEqual(['a', 'b'])
    expect(contents.snapshots.map((snapshot) => snapshot.uid)).toEqual(['young', 'old'])
    expect(contents.trash.map((item) => [item.removedAt, item.dataset.ownBytes])).toEqual([
      [77, 3],
      [99, 42],
    ])
    expect(contents.husks.map((husk) => husk.name)).toEqual(['tank/keelson/husk.124.e'])
    expect(contents.orphans).toEqual([
      'keelson/photos',
      'keelson/volume.a@daily',
      'keelson/volume.c',
    ])
  })
  it("can be queried for a volume's snapshots, oldest first, and for a snapshot's clones", () => {
    const snapshots = snapshotsOn(contents, 'tank/keelson/volume.a').map((item) => item.name)
    expect(snapshots.slice(-2)).toEqual([
      'tank/keelson/volume.a@old',
      'tank/keelson/volume.a@young',
    ])

    const clones = findSnapshotClones(contents, 'tank/keelson/volume.a@old')
    expect(clones.map((clone) => clone.name)).toEqual(['tank/keelson/volume.b'])
  })
  it.each([
    [{ uid: 'pool-z' }, 'dataset tank/keelson belongs to pool local (pool-a) of cluster cluster-a'],
    [
      { clusterId: 'z' },
      'dataset tank/keelson belongs to pool local (pool-a) of cluster cluster-a',
    ],
    [{ kind: 'ZFS' as const }, 'dataset tank/keelson is of kind ZFS_THIN, not ZFS'],
  ])(
    'are rejected if their ownership properties do not match a pool configured with %o',
    (other, message) => {
      const datasets = parseDatasets(LISTING)
      expect(() => classifyDatasets({ ...pool, ...other }, datasets)).toThrow(message)
    },
  )
  it('are not recognized as a pool if the base dataset lacks the keelson:pool property', () => {
    const bare = line('tank/keelson', 'filesystem', { 'keelson:pool': '-' })
    expect(classifyDatasets(pool, parseDatasets(bare))).toBeUndefined()
  })
})
