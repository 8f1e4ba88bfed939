import { type DeepPartial, Node, type NodeStatus, OperationPhase } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import {
  createFakeCluster,
  type FakeCluster,
  sampleNode,
  sampleOperation,
} from '../../testing/index.ts'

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

describe('node drain', () => {
  const draining = (blockers: { subject: string; reason: string }[]) => {
    const steps = [
      { subject: 'volume/data', toNode: 'n4', copyBytes: 2n ** 30n },
      { subject: 'vm/web', toNode: 'n2', copyBytes: 0n },
    ]

    const phase = OperationPhase.OPERATION_PHASE_SUCCEEDED
    cluster.services = {
      nodes: {
        async drainNode(request) {
          asked.push({ ...request })
          const operation = request.dryRun ? '' : 'op-1'
          return { operation, steps, blockers, copyBytes: 2n ** 30n }
        },
      },
      operations: { getOperation: async () => ({ operation: sampleOperation('op-1', phase) }) },
    }
  }

  it('prints the planned moves, and waits until the node is empty', async () => {
    draining([])
    const { code, stderr, stdout } = await cluster.run('node drain n1 --concurrency 4')
    expect(asked).toEqual([{ name: 'n1', concurrency: 4, dryRun: false }])
    expect(stdout).toBe(
      [
        'SUBJECT      TO  COPY',
        'volume/data  n4  1GiB',
        'vm/web       n2     -',
        'node/n1: 2 to move, 1GiB to copy (op-1)',
        '',
      ].join('\n'),
    )
    expect([code, stderr]).toEqual([0, 'node/n1 is empty\n'])
  })

  it('prints how to approve the plan after a dry run, and runs the approved plan with --plan', async () => {
    draining([])
    const { drainNode } = cluster.services.nodes!
    const expiresAt = new Date('2026-05-01T13:37:00Z')
    cluster.services.nodes = {
      async drainNode(request, context) {
        const answer = await drainNode!(request, context)
        return request.dryRun ? { ...answer, planId: 'drain-1', expiresAt } : answer
      },
    }

    const { stdout } = await cluster.run('node drain n1 --dry-run')
    expect(stdout).toMatch(
      /^--plan drain-1 runs exactly this plan; it expires at 2026-05-01 .*\.$/m,
    )
    await cluster.run('node drain n1 --plan drain-1 --bandwidth 100MiB')
    expect(asked[1]).toMatchObject({
      name: 'n1',
      planId: 'drain-1',
      bandwidthBytesPerSecond: 100n * 2n ** 20n,
    })
    expect(await cluster.run('node drain n1 n2 --plan drain-1')).toMatchObject({ code: 2 })
    expect(asked).toHaveLength(2)
  })

  it('exits with 4 when a resource cannot be moved, also in a dry run', async () => {
    draining([{ subject: 'volume/log', reason: 'its only copy is here' }])
    const { code, stderr, stdout } = await cluster.run('node drain n1 --dry-run')
    expect(stdout).toMatch(/Cannot be moved:\n.*\n {2}volume\/log +its only copy is here\n/)
    expect([code, stderr]).toEqual([4, 'error: 1 resources cannot be moved off n1\n'])
  })
})

describe('maintenance of several nodes', () => {
  const step = { nodes: ['n1'], reasons: [], exposedVolumes: ['data'], copyBytes: 2n ** 30n }

  const planning = (...steps: object[]) => {
    cluster.services = {
      nodes: {
        listNodes: async (request) => {
          asked.push({ labelSelector: request.labelSelector })
          return { nodes: [sampleNode()], nextPageToken: '', resourceVersion: 1n }
        },
        async planMaintenance(request) {
          asked.push({ ...request })
          return { steps: steps as (typeof step)[] }
        },
      },
    }
  }

  it('prints the steps and their estimated duration in a dry run', async () => {
    planning({ ...step, durationMs: 300_000n }, { ...step, nodes: ['n2'], durationMs: 0n })
    const { code, stdout } = await cluster.run('node drain n1 n2 --dry-run')
    expect(asked).toEqual([
      { names: ['n1', 'n2'], labelSelector: '', drain: true, maxUnavailable: 1 },
    ])
    expect(stdout).toMatch(/ 1 {2}n1 +1GiB +~5m +data\n/)
    expect(stdout).toMatch(/2 steps, about 5m, based on recent runs\nDry run: nothing/)
    expect(code).toBe(0)
  })

  it('exits with 4 when the plan has a blocker', async () => {
    planning(step, { ...step, nodes: ['n2'], reasons: ['vm/web cannot be moved: no room'] })
    const { code, stderr, stdout } = await cluster.run('node drain n1 n2 --dry-run')
    expect(stdout).toMatch(/Blockers:\n {2}n2: vm\/web cannot be moved: no room\n/)
    expect([code, stderr]).toEqual([4, 'error: maintenance of n2 is blocked\n'])
  })

  it('selects nodes by name or by rack', async () => {
    expect((await cluster.run('node drain --dry-run')).stderr).toMatch(
      /specify node names or --rack/,
    )
    planning(step)
    await cluster.run('node drain --rack a --no-wait')
    expect(asked[0]).toEqual({ labelSelector: 'topology.kubernetes.io/rack=a' })
  })
})

describe('node maintenance verify', () => {
  it.each([
    [true, [], 0, 'node/n1 can be rebooted\n', ''],
    [
      false,
      ['volume/data has its only equal copy here'],
      4,
      '',
      'error: node n1 is not safe to reboot now\n  volume/data has its only equal copy here\n',
    ],
  ] as const)(
    "reports the coordinator's verdict (safe: %s) in its output and exit code",
    async (safe, reasons, code, stdout, stderr) => {
      cluster.services = { nodes: { checkReboot: async () => ({ safe, reasons: [...reasons] }) } }
      expect(await cluster.run('node maintenance verify n1')).toEqual({ code, stdout, stderr })
      const { stdout: json } = await cluster.run('node maintenance verify n1 -o json')
      expect(JSON.parse(json)).toMatchObject({ safe })
    },
  )
})

describe('node confirm-off', () => {
  it('lists the volumes that are released, and the volumes whose newest data is only on the powered-off node', async () => {
    cluster.services = {
      nodes: {
        async confirmNodeOff(request) {
          asked.push({ ...request })
          return {
            node: sampleNode(),
            releasedVolumes: ['data', 'log'],
            waitingVolumes: ['scratch'],
            virtualMachines: [],
          }
        },
      },
    }

    const tried = await cluster.run('node confirm-off n3 --dry-run')
    expect(tried.stdout).toMatch(/^node\/n3 would count as off/)

    const { stdout } = await cluster.run('node confirm-off n3 --reason unplugged')
    expect(asked).toEqual([
      { name: 'n3', reason: '', dryRun: true },
      { name: 'n3', reason: 'unplugged', dryRun: false },
    ])
    expect(stdout).toBe(
      [
        'node/n3 counts as off',
        'Released volumes:               data, log',
        'Only n3 has their newest data:  scratch',
        '',
      ].join('\n'),
    )
  })
})

describe('node delete', () => {
  it.each(['delete', 'remove'])(
    '"node %s --lost" lists the lost and the degraded volumes',
    async (verb) => {
      cluster.services = {
        nodes: {
          async deleteNode(request) {
            asked.push({ ...request })
            return { lostVolumes: ['scratch'], degradedVolumes: ['data', 'log'] }
          },
        },
      }

      const { stdout } = await cluster.run(`node ${verb} n7 --lost --accept-data-loss`)
      expect(asked).toEqual([{ name: 'n7', dryRun: false, lost: true, acceptDataLoss: true }])
      expect(stdout).toBe(
        'node/n7 deleted\nLost volumes:      scratch\nLose one replica:  data, log\n',
      )
    },
  )
})

describe('node show', () => {
  const showing = async (status: DeepPartial<NodeStatus>) => {
    const node = Node.fromPartial({
      ...sampleNode(),
      status: { ...sampleNode().status, ...status },
    })

    cluster.services = {
      nodes: { getNode: async () => ({ node }), getNodeHardware: async () => ({}) as never },
      pools: {
        listStoragePools: async () => ({
          storagePools: [],
          nextPageToken: '',
          resourceVersion: 1n,
        }),
      },
    }

    return (await cluster.run('node show n1')).stdout
  }

  it('shows who confirmed that the node is off, when and why', async () => {
    const at = new Date('2026-05-01T12:30:00Z')
    const word = { actor: 'user/ada', reason: 'burnt', confirmedAt: at, offlineSince: at }
    expect(await showing({ confirmedOff: word })).toMatch(
      /Confirmed off: +by user\/ada, 2026-05-01 .*, burnt\n/,
    )
  })

  it("shows the node's replication capabilities and limits", async () => {
    const replication = {
      address: '10.0.0.1',
      moduleVersion: '8.4.11',
      toolsVersion: '9.22.0',
      maximumReplicas: 2,
      quorum: false,
      limits: ['DRBD 8.4 connects two hosts only'],
    }

    expect(await showing({ replication })).toContain(
      [
        'Replication:',
        '  DRBD:      8.4.11, tools 9.22.0',
        '  Address:   10.0.0.1',
        '  Replicas:  at most 2 per volume',
        '  Quorum:    no',
        '  DRBD 8.4 connects two hosts only',
        '',
      ].join('\n'),
    )
  })
})
