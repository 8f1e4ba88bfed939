import { readFile } from 'node:fs/promises'
import { type DeepPartial, Node, NodePhase, OperationPhase } from '@keelson/shared/api'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { type Client, createClient } from '../../../client/index.ts'
import {
  createFakeCluster,
  type FakeCluster,
  sampleNode,
  sampleOperation,
  sampleVolume,
  TOKEN,
} from '../../../testing/index.ts'
import { createFleet } from './fleet.ts'
import { REBOOT_LABEL } from './progress-label.ts'

let cluster: FakeCluster
let client: Client
/** The only host, and what was asked about it. */
let node: Node
let log: string[]
let reasons: string[]
let blockers: { subject: string; reason: string }[]

beforeAll(async () => {
  cluster = await createFakeCluster()
  const authorityPem = await readFile(cluster.env.KEELSON_CA!, 'utf8')
  const target = { servers: [cluster.address], authorityPem, token: TOKEN, warnings: [] }
  client = createClient(target, { timeoutMs: 5_000, signal: new AbortController().signal })
})
afterAll(async () => {
  client.close()
  await cluster.close()
})

beforeEach(() => {
  ;[log, reasons, blockers] = [[], [], []]
  node = sampleNode()
  seen({ bootId: 'b0-1' })
  cluster.services = {
    nodes: {
      getNode: async () => ({ node }),
      async updateNode({ removeLabels, schedulable, setLabels }) {
        const { labels } = node.meta!
        Object.assign(labels, setLabels)
        for (const key of removeLabels) delete labels[key]
        node.spec!.schedulable = schedulable ?? node.spec!.schedulable
        return { node }
      },
      async restoreNode() {
        log.push('restore')
        node.spec!.schedulable = true
        return { node }
      },
      async drainNode() {
        log.push('drain')
        const operation = blockers.length > 0 ? '' : 'op-1'
        return { operation, blockers, steps: [], copyBytes: 0n }
      },
      checkReboot: async () => ({ safe: reasons.length === 0, reasons }),
    },
    volumes: {
      listVolumes: async () => ({
        volumes: [sampleVolume()],
        nextPageToken: '',
        resourceVersion: 1n,
      }),
    },
  }
})

/** The host as the coordinator sees it from now on. */
function seen(status: DeepPartial<NonNullable<Node['status']>>): void {
  node = Node.fromPartial({ ...node, status: { phase: NodePhase.NODE_PHASE_ONLINE, ...status } })
}

const duty = () => node.meta!.labels[REBOOT_LABEL]?.split('.').at(-1)

function fleetOf({ isDraining = false, moveVms = false } = {}) {
  return createFleet({
    client,
    clock: systemClock,
    isDraining,
    moveVms,
    async restart(name, bootId, whyNot) {
      const found = await whyNot()
      if (found.length === 0) log.push(`restart ${name} ${bootId}`)
      return found
    },
  })
}

describe('a node in a rolling reboot', () => {
  it('is cordoned, rebooted and uncordoned', async () => {
    const fleet = fleetOf()
    await fleet.begin('n1')
    expect([node.spec?.schedulable, duty()]).toEqual([false, 'uncordon'])
    expect(await fleet.reboot('n1')).toEqual([])
    seen({ bootId: 'b0-2' })
    await fleet.release('n1')
    expect([node.spec?.schedulable, duty()]).toEqual([true, 'done'])
    await fleet.forget(['n1'])
    expect(duty()).toBeUndefined()
    expect(log).toEqual(['restart n1 b0-1', 'restore'])
  })

  it('enters maintenance mode and keeps its replicas if its VMs are to be moved', async () => {
    cluster.services.nodes = {
      ...cluster.services.nodes,
      async drainNode({ keepReplicas }) {
        log.push(`keepReplicas ${keepReplicas}`)
        return { operation: '', blockers, steps: [], copyBytes: 0n }
      },
    }
    await fleetOf({ moveVms: true }).begin('n1')
    expect(log).toEqual(['keepReplicas true'])
  })

  it('stays cordoned if it was cordoned before the run', async () => {
    const fleet = fleetOf()
    node.spec!.schedulable = false
    await fleet.begin('n1')
    seen({ bootId: 'b0-2' })
    await fleet.release('n1')
    expect([node.spec?.schedulable, duty(), log]).toEqual([false, 'done', []])
  })

  it('is still due to be uncordoned afterwards if a repeated run finds it cordoned by the interrupted run', async () => {
    await fleetOf().begin('n1')
    await fleetOf().begin('n1')
    expect(duty()).toBe('uncordon')
  })

  it('is not rebooted while a reboot is unsafe', async () => {
    reasons = ['n1 uses volume data']
    expect(await fleetOf().reboot('n1')).toEqual(reasons)
    expect(log).toEqual([])
  })

  it('counts as recovered only after several heartbeats from its agent', async () => {
    const fleet = fleetOf()
    await fleet.begin('n1')
    await fleet.reboot('n1')

    const pending: string[] = []
    for (const second of [1, 2, 3]) {
      seen({ bootId: 'b0-2', lastSeenAt: new Date(second * 1_000) })
      pending.push((await fleet.look('n1')).pending)
    }

    expect(pending).toEqual(['the agent is not connected', 'the agent is not connected', ''])
  })

  it('is drained before the reboot if a drain is requested, and stays pending until the drain succeeds', async () => {
    const fleet = fleetOf({ isDraining: true })
    const { OPERATION_PHASE_FAILED, OPERATION_PHASE_RUNNING, OPERATION_PHASE_SUCCEEDED } =
      OperationPhase

    let phase: OperationPhase = OPERATION_PHASE_RUNNING
    cluster.services.operations = {
      getOperation: async () => ({ operation: sampleOperation('op-1', phase) }),
    }
    await fleet.begin('n1')
    expect((await fleet.look('n1')).pending).toBe('50%: growing from 1 GiB to 2 GiB')
    phase = OPERATION_PHASE_SUCCEEDED
    expect((await fleet.look('n1')).pending).toBe('')
    phase = OPERATION_PHASE_FAILED
    await expect(fleet.look('n1')).rejects.toThrow('node/n1 could not be drained')
  })

  it('is not rebooted if the node is offline, or if its drain cannot move a resource', async () => {
    blockers = [{ subject: 'volume/log', reason: 'its only copy is here' }]
    await expect(fleetOf({ isDraining: true }).begin('n1')).rejects.toThrow(
      '1 resources cannot be moved off n1',
    )
    seen({ bootId: 'b0-1', phase: NodePhase.NODE_PHASE_OFFLINE })
    await expect(fleetOf().begin('n1')).rejects.toThrow('node/n1 is not online')
  })
})
