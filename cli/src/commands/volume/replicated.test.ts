import {
  type DeepPartial,
  OperationPhase,
  ReplicaPhase,
  type Resync,
  type Volume,
  WatchType,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import {
  createFakeCluster,
  type FakeCluster,
  fakeVolumeWatch,
  NOW_MS,
  replicatedVolume,
  sampleOperation,
} from '../../testing/index.ts'

const { WATCH_TYPE_MODIFIED, WATCH_TYPE_DELETED } = WatchType
const GIB = 2n ** 30n
const MIB = 2n ** 20n
/** Ends a wait at once. A short --timeout would limit the calls too. */
const expired: Clock = { now: () => NOW_MS, after: (_, callback) => systemClock.after(0, callback) }
const clock = { now: () => NOW_MS, after: () => ({ cancel: () => undefined }) }

let cluster: FakeCluster
/** Requests as the services got them. */
let asked: Record<string, unknown>[]

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {}
})

const left = 7n * GIB + GIB / 2n
const copying = replicatedVolume({
  n1: { peers: { n2: { replication: 'SyncSource', outOfSyncBytes: left } } },
  n2: {
    disk: 'Inconsistent',
    peers: { n1: { replication: 'SyncTarget', outOfSyncBytes: left } },
  },
})

const gone = { disk: 'DUnknown', replication: 'Off', outOfSyncBytes: GIB } as const
const apart = replicatedVolume(
  {
    n1: { peers: { n2: { ...gone, connection: 'StandAlone' } } },
    n2: { peers: { n1: { ...gone, connection: 'Connecting' } } },
  },
  { conditions: [{ type: 'SplitBrain', status: 1 }] },
)

const resync: Resync = {
  volume: 'data',
  fromNode: 'n1',
  toNode: 'n2',
  state: 1,
  priority: 0,
  remainingBytes: left,
  rateBytes: 96n * MIB,
  expectedAt: new Date(NOW_MS + 80_000),
}

async function shown(volume: Volume) {
  cluster.services = {
    volumes: { getVolume: async () => ({ volume }) },
    replication: {
      listResyncs: async () => ({
        remainingBytes: left,
        resyncs: [{ ...resync, volume: 'other', rateBytes: 1n }, resync],
      }),
    },
  }

  return (await cluster.run('volume show data', { clock })).stdout
}

/** What is said below the fields. */
async function drawing(volume: Volume): Promise<string[]> {
  const text = await shown(volume)
  return text.slice(text.indexOf('Replicas:\n')).trimEnd().split('\n')
}

describe('volume show of a replicated volume', () => {
  it('draws each connection once, with resync progress and remaining time', async () => {
    expect(await drawing(copying)).toEqual([
      'Replicas:',
      '  NODE  POOL  ROLE                PHASE  DISK          ALLOCATED  ID  MINOR  PORT',
      '  n1    fast  Diskful/Primary     Ready  UpToDate           3GiB   0   1000  7000',
      '  n2    fast  Diskful/Secondary   Ready  Inconsistent       3GiB   1   1000  7000',
      '  n3    -     Diskless/Secondary  Ready  Diskless              -   2   1000  7000',
      'Connections:',
      '  n1 ═══▶ n2  copied 62%, 7.5GiB left, 96MiB/s, done in 80s',
      '  n1 ════ n3  Connected',
      '  n2 ════ n3  Connected',
    ])
  })

  it('explains how to resolve a split brain, and suggests keeping the side in use', async () => {
    expect((await drawing(apart)).slice(5)).toEqual([
      'Connections:',
      '  n1 ─╳╳─ n2  StandAlone on n1, Connecting on n2, 1GiB differ',
      '  n1 ════ n3  Connected',
      '  n2 ════ n3  Connected',
      'Split brain between n1 and n2: each has changes the other lacks.',
      '  Discard the changes of one replica. To preview the result:',
      '    keelson volume resolve data --discard n2 --dry-run',
    ])
  })

  it('marks the last report of an offline node as stale', async () => {
    const volume = replicatedVolume()
    const replicas = volume.status!.replicas.map((one) =>
      one.node === 'n2' ? { ...one, phase: 4 as const, message: 'n2 is offline' } : one,
    )

    const lines = await drawing({ ...volume, status: { ...volume.status!, replicas } })
    expect(lines[3]).toMatch(/n2 +fast +Diskful +Unknown +was:UpToDate/)
    expect(lines[5]).toBe('  n2: n2 is offline')
  })

  it.each<[string, DeepPartial<Volume>['status'], string]>([
    ['attachments', {}, 'Attached to: n1\n'],
    [
      'a lease',
      { attachments: [{ node: 'n1' }, { node: 'n2', expiresAt: new Date(NOW_MS + 42_000) }] },
      'Attached to: n1, n2 (ends in 42s)\n',
    ],
    ['quorum', {}, 'Quorum: yes\n'],
    [
      'the last verification',
      { verification: { operation: 'op-1', outOfSyncBytes: 4096n, finishedAt: new Date(NOW_MS) } },
      'Compared: 4KiB differ, ',
    ],
    [
      'a rollback',
      { rollback: { snapshot: 'monday', operation: 'op-2' } },
      'snapshot/monday (op-2)',
    ],
  ])('includes %s in its output', async (_, status, expected) => {
    const text = await shown(replicatedVolume({}, status))
    expect(text.replace(/ +/g, ' ')).toContain(expected)
  })

  it('shows the nodes on which writes are suspended, and why', async () => {
    const volume = replicatedVolume()
    const [first, ...others] = volume.status!.replicas
    const replication = { ...first!.replication!, quorum: false, suspended: ['quorum'] }
    const replicas = [{ ...first!, replication }, ...others]
    const text = await shown({ ...volume, status: { ...volume.status!, replicas } })
    expect(text).toMatch(/^Quorum: +none on n1\nWrites suspended: +on n1 \(quorum\)$/m)
  })
})

describe('sole copies and retired replicas', () => {
  const soleCopies = [{ node: 'n1', grantedAt: new Date(NOW_MS - 120_000), stage: 1 as const }]
  const [n1, n2] = replicatedVolume().status!.replicas
  const retiring = replicatedVolume(
    {},
    { replicas: [n1!, { ...n2!, phase: 5 }], retiredNodes: ['n2'] },
  )

  it('shows who writes alone, since when, and which replica may lack its writes', async () => {
    const cutOff = { n2: { peers: { n1: { ...gone, connection: 'Connecting' } } } }
    const text = await shown(replicatedVolume(cutOff, { soleCopies }))

    expect(text).toMatch(/^Quorum: +not required on n1$/m)
    expect(text).toMatch(/^Sole copy: n1, since .*2m.*\n {2}n1 writes without a second disk/m)
    expect(text).toContain('n2 is not connected to it, and may lack its writes')
    expect(await shown(replicatedVolume({}, { soleCopies }))).not.toContain('may lack')
  })

  it('shows no replica as Ready, and no quorum, while the sole copy is offline', async () => {
    const cutOff = { n2: { peers: { n1: { ...gone, connection: 'Connecting' } } } }
    const volume = replicatedVolume(cutOff, { soleCopies: [{ ...soleCopies[0]!, stage: 3 }] })
    const [first, second] = volume.status!.replicas
    const replicas = [{ ...first!, phase: ReplicaPhase.REPLICA_PHASE_UNKNOWN }, second!]
    const text = await shown({ ...volume, status: { ...volume.status!, replicas } })

    expect(text).toMatch(/^Quorum: +waiting for n1: the other replicas may lack writes$/m)
    expect(text).toMatch(/^Replicas: +0\/2 ready$/m)
    expect(text).toMatch(/^ +n2 +fast +\S+ +MayLackWrites /m)
  })

  it('does not suggest discarding the sole copy of a detached volume', async () => {
    const status = { ...apart.status!, attachments: [], soleCopies }
    const text = await shown({ ...apart, status })

    expect(text.match(/--discard \w+/g)).toEqual(['--discard n2'])
  })

  it('tells a retired replica from one that is being deleted', async () => {
    const text = await shown(retiring)

    expect(text).toContain('Retired:\n  n2 keeps its data until the other replicas are proven')
    expect(text).toMatch(/^ +n2 +fast +\S+ +Retired /m)
  })

  it('"volume replica remove" fails if the retired replica rejoins', async () => {
    cluster.services.volumes = {
      removeReplica: async () => ({ volume: retiring }),
      watchVolumes: fakeVolumeWatch([], [[WATCH_TYPE_MODIFIED, replicatedVolume()]]),
    }

    const { code, stderr } = await cluster.run('volume replica remove data --node n2')
    expect(code).not.toBe(0)
    expect(stderr).toContain('the replica on n2 stays')
  })

  it('"volume attach" keeps waiting for a frozen primary, and says why', async () => {
    const conditions = [{ type: 'Writable', status: 2 as const, message: 'bring n2 back' }]
    cluster.services.volumes = {
      attachVolume: async () => ({ volume: replicatedVolume({}, { conditions }) }),
      watchVolumes: fakeVolumeWatch([], []),
    }

    const { code, stderr } = await cluster.run('volume attach data --node n1', { clock: expired })
    expect([code, stderr]).toEqual([5, expect.stringContaining('bring n2 back')])
  })
})

describe('volume watch of one volume on a terminal', () => {
  it('redraws the volume in place until it is deleted', async () => {
    cluster.services = {
      volumes: {
        watchVolumes: fakeVolumeWatch(asked, [
          [WATCH_TYPE_MODIFIED, copying],
          [WATCH_TYPE_MODIFIED, replicatedVolume()],
          [WATCH_TYPE_DELETED, replicatedVolume()],
        ]),
      },
      replication: { listResyncs: async () => ({ remainingBytes: left, resyncs: [resync] }) },
    }

    const options = { isTTY: true, env: { NO_COLOR: '1' }, clock }
    const { code, stdout } = await cluster.run('volume watch data', options)
    const [first = '', second = '', last] = stdout.split('\x1b[10A')
    expect(first).toContain('n1 ═══▶ n2  copied 62%')
    expect(second).toContain('n1 ════ n2  Connected')
    expect([code, last]).toEqual([0, '\x1b[J\x1b[?7lvolume/data is gone\n\x1b[?7h'])
  })
})

describe('volume attach and detach', () => {
  const detached = replicatedVolume({ n1: { role: 'Secondary' } }, { attachments: [] })

  const answering = (answer: Volume, ...steps: Volume[]) => {
    const change = async (request: object) => {
      asked.push({ ...request })
      return { volume: answer }
    }

    cluster.services = {
      volumes: {
        attachVolume: change,
        detachVolume: change,
        watchVolumes: fakeVolumeWatch(
          [],
          steps.map((step) => [WATCH_TYPE_MODIFIED, step]),
        ),
      },
    }
  }

  it('"volume attach" waits until the node can write, and prints the device path', async () => {
    answering(detached, detached, replicatedVolume())
    const { code, stdout } = await cluster.run('volume attach data --node n1 --shared 60s')
    expect([code, stdout]).toEqual([0, 'volume/data attached to n1 at /dev/keelson/data\n'])
    expect(asked).toEqual([
      { volume: 'data', node: 'n1', sharedMs: 60_000n, force: false, dryRun: false },
    ])
  })

  it('"volume attach" keeps waiting while the node reports no DRBD role', async () => {
    const [first, ...others] = detached.status!.replicas
    const replicas = [{ ...first!, replication: undefined }, ...others]
    answering({ ...detached, status: { ...detached.status!, replicas } })
    const { code, stderr } = await cluster.run('volume attach data --node n1 --timeout 45s', {
      clock: expired,
    })

    expect([code, stderr]).toEqual([5, expect.stringContaining('is not usable on n1 after 45s')])
  })

  it('"volume detach" waits until the node has released the volume', async () => {
    answering(replicatedVolume(), detached)
    const { code, stdout } = await cluster.run('volume detach data')
    expect([code, stdout]).toEqual([0, 'volume/data detached\n'])
    expect(asked).toEqual([{ volume: 'data', node: '', dryRun: false }])
  })

  it('"volume detach" does not wait for a writer that was offline already', async () => {
    const [first, ...others] = replicatedVolume().status!.replicas
    answering(
      replicatedVolume({}, { attachments: [], replicas: [{ ...first!, phase: 4 }, ...others] }),
    )

    const { code, stderr } = await cluster.run('volume detach data', { clock: expired })
    expect([code, stderr]).toEqual([0, expect.stringContaining('n1 is offline, and releases')])
  })

  it('"volume detach" reports why the volume is still in use when it times out', async () => {
    const volume = replicatedVolume()
    const [first, ...others] = volume.status!.replicas
    const replicas = [{ ...first!, message: 'in use: mounted at /srv' }, ...others]
    answering({ ...volume, status: { ...volume.status!, replicas } })

    const { code, stderr } = await cluster.run('volume detach data --timeout 45s', {
      clock: expired,
    })

    expect([code, stderr.split('\n')]).toEqual([
      5,
      expect.arrayContaining([
        'error: volume/data is not detached after 45s',
        expect.stringContaining('n1 Ready (in use: mounted at /srv)'),
      ]),
    ])
  })

  it('"volume attach" exits with 6 if the coordinator refuses because the volume is in use', async () => {
    cluster.services = {
      volumes: {
        async attachVolume() {
          throw new KeelsonError('FAILED_PRECONDITION', 'in use on n1', { reason: 'in-use' })
        },
      },
    }
    expect((await cluster.run('volume attach data --node n2 --force')).code).toBe(6)
  })
})

describe('volume replica, resolve, clone, resync and verify', () => {
  const operation = 'op-1'
  beforeEach(() => {
    const noting =
      <T>(answer: T) =>
      async (request: object) => {
        asked.push({ ...request })
        return answer
      }

    const volume = replicatedVolume()
    const discarding = replicatedVolume({}, { discardingNode: 'n2' })
    const without = replicatedVolume({}, { replicas: volume.status!.replicas.slice(0, 1) })
    cluster.services = {
      volumes: {
        addReplica: noting({ volume, operation, placementReport: undefined }),
        removeReplica: noting({ volume }),
        resolveSplitBrain: noting({ volume: discarding }),
        cloneVolume: noting({ operation }),
        verifyVolume: noting({ operation }),
        getVolume: async () => ({ volume }),
        watchVolumes: fakeVolumeWatch([], [[WATCH_TYPE_MODIFIED, without]]),
      },
      operations: {
        getOperation: async () => ({
          operation: sampleOperation(operation, OperationPhase.OPERATION_PHASE_SUCCEEDED),
        }),
      },
      replication: {
        updateResync: noting({}),
        listResyncs: async () => ({ remainingBytes: left, resyncs: [resync] }),
      },
    }
  })

  it.each([
    [
      'volume replica add data --node n4',
      { volume: 'data', node: 'n4', pool: '', dryRun: false },
      /^data +20GiB +Ready +2\/2 /m,
    ],
    [
      'volume replica remove data --node n2',
      { volume: 'data', node: 'n2', dryRun: false },
      /^data +20GiB +Ready +1\/1 /m,
    ],
    [
      'volume resolve data --discard n2',
      { volume: 'data', discardNode: 'n2', dryRun: false },
      /^volume\/data discarded the changes of n2$/m,
    ],
    [
      'volume clone data --name copy --size 30GiB --label a=b --class safe',
      {
        volume: 'data',
        name: 'copy',
        sizeBytes: 30n * GIB,
        labels: { a: 'b' },
        storageClass: 'safe',
        replicas: 0,
        tenant: '',
        dryRun: false,
      },
      /20GiB/,
    ],
    [
      'volume sync suspend data --dry-run',
      { volume: 'data', paused: true, priority: undefined, dryRun: true },
      /^volume\/data copies would be held$/m,
    ],
    [
      'volume sync update data --priority 5',
      { volume: 'data', paused: undefined, priority: 5, dryRun: false },
      /^volume\/data copies are of priority 5$/m,
    ],
    [
      'volume sync resume data',
      { volume: 'data', paused: false, priority: undefined, dryRun: false },
      /^volume\/data copies are not held$/m,
    ],
  ])('"%s" sends the matching request, and prints the result', async (line, request, output) => {
    const { code, stdout, stderr } = await cluster.run(line)
    expect([code, stderr]).toEqual([0, ''])
    expect(asked).toEqual([request])
    expect(stdout).toMatch(output)
  })

  it.each([
    [0n, 0, 'volume/data is equal everywhere\n'],
    [8192n, 1, 'volume/data differs in 8KiB\n'],
  ])(
    'when %s bytes are out of sync, "volume verify" exits with %s',
    async (outOfSyncBytes, code, stdout) => {
      const volume = replicatedVolume({}, { verification: { operation, outOfSyncBytes } })
      cluster.services.volumes = {
        ...cluster.services.volumes,
        getVolume: async () => ({ volume }),
      }
      expect(await cluster.run('volume verify data')).toMatchObject({ code, stdout })
    },
  )

  it('"volume sync list" without a volume lists the resync queue, and the total bytes left', async () => {
    const { stdout, stderr } = await cluster.run('volume sync list', { clock })
    expect(stdout).toBe(
      [
        'VOLUME  FROM  TO  STATE      LEFT     RATE  DONE    PRIORITY',
        'data    n1    n2  Running  7.5GiB  96MiB/s  in 80s         0',
        '',
      ].join('\n'),
    )
    expect(stderr).toBe('7.5GiB left in total\n')
  })

  it.each(['volume sync suspend', 'volume sync update data'])(
    '"%s" is refused with a usage error',
    async (line) => expect((await cluster.run(line)).code).toBe(2),
  )
})
