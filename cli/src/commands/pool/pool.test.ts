import { type DiskPlan, WatchType } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, sampleNode, samplePool } from '../../testing/index.ts'

let cluster: FakeCluster
let asked: Record<string, unknown>[]

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
})

const pending = {
  ...samplePool(),
  status: { ...samplePool().status!, phase: 1, totalBytes: 0n },
} as const

describe('pool create', () => {
  it('sends the given spec and waits until the node has prepared the pool', async () => {
    cluster.services = {
      pools: {
        async createStoragePool(request) {
          asked.push({ ...request })
          return { storagePool: pending, diskPlans: [] }
        },
        async *watchStoragePools({ resourceVersion }) {
          asked.push({ resourceVersion })
          const type = WatchType.WATCH_TYPE_MODIFIED
          yield { type, storagePool: samplePool('local', 'n2'), resourceVersion: 8n }
          yield { type, storagePool: samplePool(), resourceVersion: 9n }
        },
      },
    }

    const { code, stdout } = await cluster.run(
      'pool create local --node n1 --kind FILE_THIN --path /srv/pool ' +
        '--overcommit 1.5 --label tier=gold',
    )

    expect(asked).toEqual([
      {
        name: 'local',
        spec: {
          node: 'n1',
          kind: 6,
          path: '/srv/pool',
          overcommitPercent: 150,
          disks: [],
          wipe: false,
          cordoned: false,
        },
        labels: { tier: 'gold' },
        dryRun: false,
      },
      { resourceVersion: 7n },
    ])
    expect(code).toBe(0)
    expect(
      stdout
        .split('\n')
        .slice(0, 2)
        .map((line) => line.split(/ +/).slice(0, -1)),
    ).toEqual([
      ['NAME', 'NODE', 'KIND', 'PHASE', 'TOTAL', 'FREE', 'PROMISED', 'REPLICAS', 'PATH'],
      ['local', 'n1', 'FILE_THIN', 'Ready', '100GiB', '60GiB', '1GiB', '1', '/srv/pool'],
    ])
  })

  it('prints "-" instead of zero for sizes that the node has not reported yet', async () => {
    cluster.services = {
      pools: { createStoragePool: async () => ({ storagePool: pending, diskPlans: [] }) },
    }

    const { stdout } = await cluster.run(
      'pool create local --node n1 --kind FILE --path /srv/pool --no-wait --no-headers',
    )

    expect(stdout).toMatch(/^local +n1 +FILE_THIN +Pending +- +- +1GiB/)
  })
})

describe('pool create from disks', () => {
  const GIB = 2n ** 30n
  const plans = (problem = ''): DiskPlan[] => [
    {
      disk: '/dev/nvme1n1',
      description: 'PM9A3, serial S64',
      sizeBytes: 3_576n * GIB,
      action: 'becomes part of group kl-fast',
      problem: '',
    },
    {
      disk: '/dev/sdb',
      description: 'a 12 GiB ext4 disk',
      sizeBytes: 12n * GIB,
      action: 'is wiped, then the same',
      problem,
    },
  ]

  const answering = (diskPlans: DiskPlan[]) => {
    cluster.services = {
      pools: {
        async createStoragePool({ dryRun, spec }) {
          asked.push({ dryRun, disks: spec?.disks, wipe: spec?.wipe })
          return { storagePool: samplePool('fast'), diskPlans }
        },
      },
    }
  }

  const line = 'pool create fast --node n1 --kind LVM_THIN --disks /dev/nvme1n1,/dev/sdb'
  const disks = ['/dev/nvme1n1', '/dev/sdb']

  it('a dry run shows the plan for each disk', async () => {
    answering(plans())
    const { code, stdout } = await cluster.run(`${line} --wipe --dry-run`)
    expect(asked).toEqual([{ dryRun: true, disks, wipe: true }])
    expect([code, stdout.split('\n')]).toEqual([
      0,
      [
        'DISK            SIZE  WHAT                ACTION                         PROBLEM',
        '/dev/nvme1n1  3.5TiB  PM9A3, serial S64   becomes part of group kl-fast  -',
        '/dev/sdb       12GiB  a 12 GiB ext4 disk  is wiped, then the same        -',
        'pool/n1/fast would be created',
        '',
      ],
    ])
  })

  it.each(['', ' --dry-run'])(
    '"pool create%s" exits with 6 if a disk is unusable',
    async (dryRun) => {
      answering(plans('mounted at /srv'))
      const { code, stderr } = await cluster.run(`${line}${dryRun}`)
      expect(asked).toHaveLength(1)
      expect([code, stderr]).toEqual([
        6,
        expect.stringContaining('1 of 2 disks cannot be used\n  /dev/sdb: mounted at /srv\n'),
      ])
    },
  )

  it.each([
    ['no terminal to confirm on', '--wipe', undefined, 2, 0, 'also pass --yes'],
    ['the wrong word', '--wipe', 'yes', 1, 1, 'nothing was changed'],
    ['the name', '--wipe', 'fast', 0, 2, 'becomes part of'],
    ['--yes', '--wipe --yes', undefined, 0, 2, 'becomes part of'],
    ['nothing to wipe', '', undefined, 0, 2, 'becomes part of'],
  ])(
    'proceeds only if a requested disk wipe is confirmed by the pool name or by --yes (case: %s)',
    async (_, flags, answer, code, calls, told) => {
      answering(plans())
      const ended = await cluster.run(`${line} ${flags}`, answer === undefined ? {} : { answer })
      expect([ended.code, asked.length, ended.stderr]).toEqual([
        code,
        calls,
        expect.stringContaining(told),
      ])
    },
  )
})

describe('a pool is addressed by name, with an optional node', () => {
  it.each([
    ['pool show local', { name: 'local', node: '' }],
    ['pool show local --node n1', { name: 'local', node: 'n1' }],
    ['pool show n1/local', { name: 'local', node: 'n1' }],
  ])('"%s" requests the pool with the matching name and node', async (line, expected) => {
    cluster.services = {
      pools: {
        async getStoragePool(request) {
          asked.push({ ...request })
          return { storagePool: samplePool() }
        },
      },
    }

    const { stdout } = await cluster.run(`${line} -o name`)
    expect(asked).toEqual([expected])
    expect(stdout).toBe('pool/n1/local\n')
  })
})

describe('pool show', () => {
  it("prints how much of the pool's data space and metadata space is used", async () => {
    const { status } = samplePool()
    const storagePool = {
      ...samplePool(),
      status: { ...status!, metadataTotalBytes: 2n ** 27n, metadataFreeBytes: 2n ** 24n },
    }

    cluster.services = { pools: { getStoragePool: async () => ({ storagePool }) } }

    const { stdout } = await cluster.run('pool show local')
    expect(stdout).toMatch(/^Used: +40% \(40GiB of 100GiB\)$/m)
    expect(stdout).toMatch(/^Metadata used: +87.5% \(112MiB of 128MiB\)$/m)
  })
})

describe('pool delete', () => {
  it('--lost deletes a lost pool, and --accept-data-loss requires --lost', async () => {
    cluster.services = {
      pools: {
        async deleteStoragePool(request) {
          asked.push({ ...request })
          return { storagePool: samplePool() }
        },
      },
    }

    const { stdout } = await cluster.run('pool delete n1/local --lost --accept-data-loss')
    expect(stdout).toBe('pool/n1/local deleted\n')
    expect(asked).toEqual([
      { name: 'local', node: 'n1', dryRun: false, lost: true, acceptDataLoss: true },
    ])
    expect((await cluster.run('pool delete n1/local --accept-data-loss')).code).toBe(2)
  })

  it('waits for the deletion, ignoring a pool of the same name on another node', async () => {
    const storagePool = { ...samplePool(), status: { ...samplePool().status!, phase: 4 as const } }
    cluster.services = {
      pools: {
        deleteStoragePool: async () => ({ storagePool }),
        async *watchStoragePools() {
          const type = WatchType.WATCH_TYPE_DELETED
          yield { type, storagePool: samplePool('local', 'n2'), resourceVersion: 8n }
          yield { type, storagePool, resourceVersion: 9n }
        },
      },
    }
    expect(await cluster.run('pool delete n1/local')).toEqual({
      code: 0,
      stdout: 'pool/n1/local deleted\n',
      stderr: '',
    })
  })
})

describe('a pool that is closed to new volumes', () => {
  const closed = 'closed to new volumes; to open it: keelson pool resume n1/local'
  const pool = samplePool()
  const storagePool = {
    ...pool,
    spec: { ...pool.spec!, cordoned: true },
    status: { ...pool.status!, closed },
  }

  it('is flagged by "pool list", "pool show" and "node show", which print the command that reopens it', async () => {
    const storagePools = [storagePool]
    cluster.services = {
      pools: {
        getStoragePool: async () => ({ storagePool }),
        listStoragePools: async () => ({ storagePools, nextPageToken: '', resourceVersion: 1n }),
      },
      nodes: {
        getNode: async () => ({ node: sampleNode() }),
        getNodeHardware: async () => ({ hardware: undefined, readings: undefined }),
      },
    }

    const listed = await cluster.run('pool list')
    expect(listed.stdout).toMatch(/^local +n1 +FILE_THIN +Ready,closed /m)
    expect(listed.stderr).toContain(`pool/n1/local: ${closed}`)
    expect((await cluster.run('pool show n1/local')).stdout).toContain(closed)
    expect((await cluster.run('node show n1')).stdout).toContain(`pool/n1/local: ${closed}`)
  })

  it('is reopened by the "pool resume" command', async () => {
    cluster.services = {
      pools: {
        async restoreStoragePool(request) {
          asked.push({ ...request })
          return { storagePool: pool }
        },
      },
    }

    const { code, stdout } = await cluster.run('pool resume n1/local')
    expect([code, stdout]).toEqual([0, 'pool/n1/local is used again\n'])
    expect(asked).toEqual([{ node: 'n1', name: 'local', dryRun: false }])
  })
})
