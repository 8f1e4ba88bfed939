import {
  OperationPhase,
  Snapshot,
  SnapshotPhase,
  SnapshotStage,
  WatchType,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  createFakeCluster,
  type FakeCluster,
  sampleOperation,
  sampleSnapshot,
  sampleVolume,
} from '../../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

const taking = Snapshot.fromPartial({
  ...sampleSnapshot(),
  status: { phase: 1, replicas: [{ node: 'n1', phase: 1, copiedBytes: 2n ** 29n }] },
})

const taken = Snapshot.fromPartial({
  ...sampleSnapshot(),
  status: {
    phase: 2,
    sizeBytes: 2n ** 30n,
    replicas: [{ node: 'n1', pool: 'local', phase: 2, method: 2, allocatedBytes: 2n ** 30n }],
  },
})

describe('snapshot create', () => {
  it('shows the copy progress on a terminal, then prints the finished snapshot and the method used to take it', async () => {
    cluster.services = {
      snapshots: {
        createSnapshot: async () => ({ snapshot: taking, operation: 'op-1' }),
        async *watchSnapshots() {
          const type = WatchType.WATCH_TYPE_MODIFIED
          yield { type, snapshot: sampleSnapshot('other'), resourceVersion: 8n }
          yield { type, snapshot: taken, resourceVersion: 9n }
        },
      },
    }

    const line = 'snapshot create monday --volume data'
    const { code, stdout, stderr } = await cluster.run(line, {
      isTTY: true,
      env: { NO_COLOR: '1' },
    })

    expect(stderr).toContain('snapshot/monday: Pending: n1 Pending (512MiB copied)')
    expect(stderr.endsWith('\r\x1b[K')).toBe(true)
    expect(stdout).toMatch(/\nmonday +data +1GiB +Ready +Copy +1GiB +n1 /)
    expect(code).toBe(0)
  })
})

describe('group snapshots', () => {
  const moment = {
    uid: 'm',
    stage: SnapshotStage.SNAPSHOT_STAGE_TAKEN,
    snapshots: ['monday-db', 'monday-log'],
    heldMs: { n1: 38n, n2: 41n },
  }

  const ofVolume = (volume: string): Snapshot => {
    const name = `monday-${volume}`
    const status = { phase: SnapshotPhase.SNAPSHOT_PHASE_READY, moment }
    return Snapshot.fromPartial({ ...sampleSnapshot(name), spec: { volume }, status })
  }

  it('"snapshot create" with several volumes creates a snapshot group, and waits for the operation to finish', async () => {
    const asked: object[] = []
    let phase = OperationPhase.OPERATION_PHASE_SUCCEEDED as OperationPhase
    cluster.services = {
      snapshots: {
        async createSnapshotGroup(request) {
          asked.push({ ...request })
          return { snapshots: request.volumes.map(ofVolume), operation: 'op-1' }
        },
      },
      operations: {
        getOperation: async () => ({
          operation: { ...sampleOperation('op-1', phase), message: 'n2 went offline' },
        }),
      },
    }

    const line = 'snapshot create monday --volume db,log'
    expect((await cluster.run(`${line} -o name`)).stdout).toBe(
      'snapshot/monday-db\nsnapshot/monday-log\n',
    )
    expect(asked).toEqual([{ name: 'monday', volumes: ['db', 'log'], labels: {}, dryRun: false }])
    phase = OperationPhase.OPERATION_PHASE_FAILED

    const { code, stderr } = await cluster.run(line)
    expect([code, stderr]).toEqual([6, expect.stringContaining('n2 went offline')])
  })

  it('"snapshot show" prints how long writes were suspended on each node', async () => {
    cluster.services = { snapshots: { getSnapshot: async () => ({ snapshot: ofVolume('db') }) } }
    const { stdout } = await cluster.run('snapshot show monday-db')
    expect(stdout).toMatch(
      /^Consistent with: +monday-log\nWrites suspended: +38ms on n1, 41ms on n2$/m,
    )
  })
})

describe('snapshot rollback', () => {
  it('sends the ID from --request-id to the coordinator', async () => {
    const ids: string[] = []
    cluster.services = {
      snapshots: {
        async rollbackSnapshot({ requestId }) {
          ids.push(requestId)
          return { volume: sampleVolume(), operation: 'op-1' }
        },
      },
    }
    await cluster.run('snapshot rollback monday --request-id job-7 --no-wait')
    expect(ids).toEqual(['job-7'])
  })

  it('prints the generated request ID for a retry if the outcome of the request is unknown', async () => {
    let sent = ''
    cluster.services = {
      snapshots: {
        async rollbackSnapshot({ requestId }) {
          sent = requestId
          throw new KeelsonError('UNAVAILABLE', 'lost the store', { reason: 'outcome-unknown' })
        },
      },
    }

    const { stderr } = await cluster.run('snapshot rollback monday')
    expect(sent).toHaveLength(36)
    expect(stderr).toContain(`add --request-id ${sent}`)
  })

  it('succeeds by joining the existing operation if the rollback is already running', async () => {
    cluster.services = {
      snapshots: {
        async rollbackSnapshot({ requestId }) {
          if (requestId === '') return { volume: sampleVolume(), operation: 'op-1' }
          throw new KeelsonError('FAILED_PRECONDITION', 'it is rolling back', { reason: 'in-use' })
        },
      },
    }
    expect((await cluster.run('snapshot rollback monday --no-wait')).code).toBe(0)
  })

  it('waits for the operation and shows the volume', async () => {
    const volume = sampleVolume()
    cluster.services = {
      snapshots: { rollbackSnapshot: async () => ({ volume, operation: 'op-1' }) },
      volumes: { getVolume: async () => ({ volume }) },
      operations: { getOperation: async () => ({ operation: sampleOperation('op-1', 2) }) },
    }

    const tried = await cluster.run('snapshot rollback monday --dry-run')
    expect(tried.stdout).toBe('volume/data would return to snapshot/monday\n')
    expect((await cluster.run('snapshot rollback monday')).stdout).toMatch(/^data +1GiB +Ready/m)
  })
})

describe('snapshot restore', () => {
  it("requests a new volume from the snapshot, and prints the volume's name", async () => {
    const asked: object[] = []
    cluster.services = {
      snapshots: {
        async restoreSnapshot(request) {
          asked.push({ ...request })
          return { volume: sampleVolume('copy'), operation: 'op-2' }
        },
      },
    }

    const { stdout } = await cluster.run(
      'snapshot restore monday --name copy --size 2GiB --replicas 2 -o name',
    )

    expect(asked).toEqual([
      {
        snapshot: 'monday',
        volume: 'copy',
        sizeBytes: 2n ** 31n,
        labels: {},
        dryRun: false,
        storageClass: '',
        replicas: 2,
        tenant: '',
      },
    ])
    expect(stdout).toBe('volume/copy\n')
  })
})
