import { type Disk, DiskUsage, HealthVerdict, PhysicalDisk, WatchType } from '@keelson/shared/api'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, samplePool } from '../../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

const TIB = 2n ** 40n

/** A disk of n1 that is in bay 3, unless told otherwise. */
function diskOf(kernelName: string, changes: Partial<Disk> = {}): Disk {
  return {
    node: 'n1',
    disk: PhysicalDisk.fromPartial({
      kernelName,
      uid: `serial:${kernelName}`,
      serial: `S-${kernelName}`,
      model: 'PM9A3',
      sizeBytes: TIB,
      usage: DiskUsage.DISK_USAGE_FREE,
      rotational: false,
      bay: { enclosure: '', slot: '3' },
    }),
    health: undefined,
    reading: undefined,
    locateUntil: undefined,
    pool: '',
    poolClosed: '',
    pullBlockers: [],
    ...changes,
  }
}

const failing = diskOf('sdb', {
  pool: 'fast',
  health: {
    id: 'serial:sdb',
    verdict: HealthVerdict.HEALTH_VERDICT_FAILING,
    reasons: [{ code: 'x', message: 'it predicts its failure' }],
  },
  pullBlockers: ['pool n1/fast holds 2 volumes; empty it: keelson disk drain n1/sdb'],
})

describe('the "disk list" and "disk show" commands', () => {
  it("print a disk's usage and health, and whether the disk is safe to remove", async () => {
    const disks = [diskOf('sda'), failing]
    cluster.services = { disks: { listDisks: async () => ({ disks, nextPageToken: '' }) } }

    const { stdout } = await cluster.run('disk list --troubled')
    expect(stdout).toBe(
      [
        'DISK    SIZE  USAGE  POOL  HEALTH   WEAR  BAY  MODEL  SERIAL',
        'n1/sdb  1TiB  FREE   fast  FAILING     -  3    PM9A3  S-sdb',
        '',
      ].join('\n'),
    )

    const shown = await cluster.run('disk show n1/S-sdb')
    expect(shown.stdout).toContain('it predicts its failure')
    expect(shown.stdout).toMatch(/Safe to pull: +no/)
    expect(shown.stdout).toContain('holds 2 volumes')
    expect((await cluster.run('disk show n1/sda')).stdout).toMatch(/Safe to pull: +yes/)
    expect((await cluster.run('disk show n1/sdx')).code).toBe(7)
    expect((await cluster.run('disk show sda')).code).toBe(2)
  })

  it("report that a disk's pool is closed to new volumes, and name the command that reopens the pool", async () => {
    const poolClosed = 'closed to new volumes; to open it: keelson pool resume n1/fast'
    const disks = [diskOf('sda', { pool: 'fast', poolClosed })]
    cluster.services = { disks: { listDisks: async () => ({ disks, nextPageToken: '' }) } }
    expect((await cluster.run('disk list')).stdout).toContain(' fast,closed ')
    expect((await cluster.run('disk show n1/sda')).stdout).toContain(poolClosed)
  })
})

describe('disk wipe', () => {
  it('only does a dry run without --yes, and wipes the disk with --yes', async () => {
    const wiped: boolean[] = []
    cluster.services = {
      disks: {
        async wipeDisk({ dryRun }) {
          wiped.push(!dryRun)
          return { task: dryRun ? '' : 't', disk: diskOf('sdc') }
        },
        getDiskTask: async () => ({ phase: 2, message: '' }),
      },
    }
    expect((await cluster.run('disk wipe n1/sdc')).code).toBe(2)
    expect(wiped).toEqual([false])

    const { stdout } = await cluster.run('disk wipe n1/sdc --yes')
    expect([stdout, wiped.at(-1)]).toEqual(['disk/n1/sdc is empty\n', true])
  })
})

describe('disk replace', () => {
  /** A cluster in which the disk is replaced as soon as its LED is lit. */
  function exchanged(blocked: boolean) {
    const done: string[] = []
    const spec = { ...samplePool().spec!, disks: ['/dev/sdb', '/dev/sdd'] }
    const pool = { ...samplePool('fast', 'n1'), spec }
    let disks = [failing, diskOf('sdd', { pool: 'fast' })]
    const blockers = blocked ? [{ subject: 'volume/data', reason: 'it has one copy' }] : []
    cluster.services = {
      disks: {
        listDisks: async () => ({ disks, nextPageToken: '' }),
        async drainDisk({ dryRun }) {
          if (!dryRun) done.push('drain')
          return { pool: 'fast', operation: '', steps: [], blockers, copyBytes: 0n }
        },
        async locateDisk() {
          done.push('locate')
          disks = [diskOf('sde'), diskOf('sdd')]
          return { task: '', disk: failing }
        },
      },
      pools: {
        getStoragePool: async () => ({ storagePool: pool }),
        async deleteStoragePool() {
          done.push('delete pool')
          return { storagePool: pool }
        },
        async createStoragePool({ spec }) {
          done.push(`create pool of ${spec?.disks.join(' ')}`)
          return { storagePool: pool, diskPlans: [] }
        },
        async *watchStoragePools() {
          yield {
            type: WatchType.WATCH_TYPE_DELETED,
            storagePool: pool,
            resourceVersion: 9n,
          }
        },
      },
    }

    return done
  }

  it('drains and deletes the pool, then recreates it with the new disk', async () => {
    const done = exchanged(false)
    const { code, stderr } = await cluster.run('disk replace n1/sdb --yes')
    expect([code, done]).toEqual([
      0,
      ['drain', 'delete pool', 'locate', 'create pool of /dev/sdd serial:sde'],
    ])
    expect(stderr).toContain('4. you exchange the disk (n1/sdb, serial number S-sdb)')
  })

  it('changes nothing and exits with 4 if a volume blocks the drain', async () => {
    const done = exchanged(true)
    const { code, stderr } = await cluster.run('disk replace n1/sdb --yes')
    expect([code, done]).toEqual([4, []])
    expect(stderr).toContain('volume/data: it has one copy')
  })
})
