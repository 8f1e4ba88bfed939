import { describe, expect, it } from 'vitest'
import type { PoolConfig } from '../driver.ts'
import { readContents } from './contents.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

const POOL: PoolConfig = {
  uid: 'p1',
  name: 'local',
  kind: 'LVM',
  path: 'fast',
  clusterId: 'c1',
}

const OURS = ['keelson', 'keelson.pool=p1', 'keelson.name=data']

function volume(name: string, facts: Partial<LogicalVolume> = {}): LogicalVolume {
  return { name, tags: [], poolName: undefined, isThinPool: false, ...facts } as LogicalVolume
}

function group(tags: string[], volumes: LogicalVolume[]): VolumeGroup {
  return { name: 'fast', tags, volumes } as unknown as VolumeGroup
}

describe('a logical volume', () => {
  it('is managed only if it has the pool tag, regardless of its name', () => {
    const contents = readContents(
      POOL,
      group(OURS, [
        volume('volume.a', { tags: OURS }),
        volume('volume.b'),
        volume('volume.c', { tags: ['keelson', 'keelson.pool=p2'] }),
        volume('snap.a', { tags: OURS }),
        volume('trash.5.1.volume.d', { tags: OURS }),
        volume('trash.5.1.volume.e'),
        volume('new.volume.f', { tags: OURS }),
        volume('root', { tags: OURS }),
      ]),
    )

    expect(contents.marks).toMatchObject({ pool: 'p1', name: 'data' })
    expect(contents.volumes.map((item) => item.uid)).toEqual(['a'])
    expect(contents.snapshots.map((item) => item.uid)).toEqual(['a'])
    expect(contents.trash).toMatchObject([{ removedAt: 5, takenBytes: 1024 }])
    expect(contents.unfinished.map((one) => one.name)).toEqual(['new.volume.f'])
    expect(contents.orphans).toEqual(['root', 'trash.5.1.volume.e', 'volume.b', 'volume.c'])
  })
  it('is ignored by an LVM_THIN pool if it is outside the thin pool', () => {
    const thin = { ...POOL, kind: 'LVM_THIN', path: 'fast/thin' } as const
    const contents = readContents(
      thin,
      group(
        ['keelson.pool=other'],
        [
          volume('thin', { isThinPool: true, tags: OURS }),
          volume('volume.a', { tags: OURS, poolName: 'thin' }),
          volume('mine', { poolName: 'thin' }),
          volume('root'),
        ],
      ),
    )

    expect(contents.marks.pool).toBe('p1')
    expect(contents.volumes.map((item) => item.uid)).toEqual(['a'])
    expect(contents.orphans).toEqual(['mine'])
  })
})
