/** When a VM that has lost DRBD quorum restarts on another node. The clock is simulated. */
import { describe, expect, it, onTestFinished } from 'vitest'
import type { TestAgent } from './agent.ts'
import { startCluster } from './cluster.ts'
import { vm } from './examples.ts'

const AGENT_ONLY = ['machine-watchdog']
/** The default capabilities below are those of an agent of 0.5.0. */
const CURRENT = [...AGENT_ONLY, 'watchdog-service', 'early-countdown']

/** Runs VM "web" on one of three nodes, each of which has a replica of its disk. */
async function startScene({
  capabilities = [...AGENT_ONLY, 'watchdog-service'],
  replication = {},
} = {}) {
  const cluster = await startCluster({ capabilities, nodeCount: 3 })
  onTestFinished(async () => cluster[Symbol.asyncDispose]())

  const set = (name: string, value: string) =>
    cluster.call('UpdateSettings', { values: { [name]: value } })

  await set('replication.heal', 'off')
  await cluster.call('CreateStorageClass', { name: 'three', spec: { replicas: 3, replication } })

  const disk = { name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, storageClass: 'three' } } }
  await cluster.call('CreateVirtualMachine', vm('web', { disks: [disk] }))
  await cluster.wait(15)

  const status = () => cluster.state.virtualMachines.get('web')!.status
  const home = cluster.agents.find(({ node }) => node === status().node)!
  const peers = cluster.agents.filter((agent) => agent !== home)

  return {
    cluster,
    home,
    peers,
    status,
    setDelay: (value: string) => set('vm.failover-after', value),
    ready: () => status().conditions.find(({ type }) => type === 'Ready')!,
    cutReplication(): void {
      home.setReplication(
        peers.map(({ node }) => node),
        false,
      )
      for (const peer of peers) peer.setReplication([home.node], true)
    },
    heal(): void {
      for (const agent of cluster.agents) agent.setReplication([], true)
    },
    async stopAgent(): Promise<void> {
      home.disconnect()
      await cluster.wait(10)
    },
    async expectFailoverAfter(seconds: number): Promise<void> {
      const dueAt = cluster.clock.now() + seconds * 1_000
      await cluster.settle()
      while (cluster.clock.now() < dueAt - 1_500) await cluster.wait(1)
      expect(status().node).toBe(home.node)

      await cluster.wait(4)
      expect(peers.filter(({ guests }) => guests.size > 0)).toHaveLength(1)
    },
  }
}

type Scene = Awaited<ReturnType<typeof startScene>>

describe('on an offline node', () => {
  it.each([
    ['by default', 26.5, { capabilities: CURRENT }],
    ['with an agent of 0.5.0', 30, {}],
    ['without the watchdog service, as on Talos', 60, { capabilities: AGENT_ONLY }],
    ['if DRBD pings rarely', 42.5, { replication: { options: { 'net.ping-int': '10' } } }],
  ])('a VM fails over %s after %d s', async (_, seconds, options) => {
    const scene = await startScene(options)
    await scene.stopAgent()
    scene.cutReplication()
    await scene.expectFailoverAfter(seconds)
  })

  it.each([
    { received: ['90s'], missed: [], seconds: 90 },
    { received: [], missed: ['90s'], seconds: 90 },
    { received: ['90s'], missed: ['30s'], seconds: 90 },
    { received: ['90s', '30s'], missed: [], seconds: 30 },
    { received: ['45s'], missed: ['90s', '45s'], seconds: 90 },
    { received: ['15s'], missed: [], seconds: 20 },
  ])(
    'the failover delay is $seconds s if the node acknowledged the delay settings $received but not $missed',
    async ({ missed, received, seconds }) => {
      const scene = await startScene()
      for (const value of received) await scene.setDelay(value)
      await scene.stopAgent()
      for (const value of missed) await scene.setDelay(value)

      scene.cutReplication()
      await scene.expectFailoverAfter(seconds)
    },
  )

  it.each([
    { agent: 'a current agent', setting: '30s', seconds: 20 },
    { agent: 'a current agent', setting: '90s', seconds: 79 },
    { agent: 'a current agent', setting: '15s', seconds: 15 },
    { agent: 'an agent of 0.5.0', setting: '30s', seconds: 30 },
  ])(
    'with $agent and the setting $setting, a VM that lost quorum first fails over $seconds s after its node is Offline',
    async ({ agent, seconds, setting }) => {
      const scene = await startScene(agent === 'a current agent' ? { capabilities: CURRENT } : {})
      await scene.setDelay(setting)
      scene.cutReplication()
      await scene.cluster.wait(4)

      scene.home.disconnect()
      while (scene.status().phase !== 'Unknown') await scene.cluster.wait(1)
      await scene.expectFailoverAfter(seconds)
    },
  )

  it('the failover delay starts over after the node has regained quorum', async () => {
    const scene = await startScene()
    await scene.stopAgent()
    scene.cutReplication()
    await scene.cluster.wait(25)
    scene.heal()
    await scene.cluster.wait(2)

    scene.cutReplication()
    await scene.expectFailoverAfter(30)
  })

  it('a dead agent causes no failover, and its node cannot be deleted as lost', async () => {
    const { cluster, cutReplication, home, status, stopAgent } = await startScene()
    const deleteLost = () =>
      cluster.call('DeleteNode', { name: home.node, lost: true, acceptDataLoss: true })

    await stopAgent()

    await expect(deleteLost()).rejects.toThrow('still replicates volume "web-root"')
    await cluster.wait(70)
    expect(status().node).toBe(home.node)

    cutReplication()
    await cluster.wait(1)
    await expect(deleteLost()).rejects.toThrow('it may still run VM "web"')
    await cluster.wait(31)
    await deleteLost()
  })
})

describe('on an online node', () => {
  it('a VM that loses replication restarts on a node with quorum', async () => {
    const { cluster, cutReplication, expectFailoverAfter, home, ready, status } = await startScene()
    cutReplication()
    await expectFailoverAfter(30)

    expect([home.guests.size, ready().status, cluster.problems]).toEqual([0, 'True', []])
    expect(cluster.state.volumes.get('web-root')!.status.attachments).toMatchObject([
      { node: status().node },
    ])
  })

  it('a VM is not Ready while it waits for its peers, and continues alone once they are offline', async () => {
    const { cluster, cutReplication, heal, home, peers, ready, status } = await startScene()
    for (const peer of peers) peer.disconnect()
    cutReplication()
    await cluster.wait(2)
    expect(ready()).toMatchObject({ status: 'False', reason: 'NoQuorum' })

    await cluster.wait(60)
    expect([ready().status, status().node, home.guests.size]).toEqual(['True', home.node, 1])
    expect(cluster.state.volumes.get('web-root')!.status.soleCopies).toMatchObject([
      { node: home.node, stage: 'Alone' },
    ])

    heal()
    await cluster.connect(peers)
    expect([ready().status, status().node, home.guests.size]).toEqual(['True', home.node, 1])
  })

  it('a VM is not Ready while its node can reach no replica of its disk', async () => {
    const { cluster, home, peers, ready } = await startScene()
    home.setReplication(
      peers.map(({ node }) => node),
      true,
      ['no-data'],
    )
    await cluster.wait(2)
    expect(ready()).toMatchObject({ status: 'False', reason: 'NoQuorum' })
  })

  it('a VM with asynchronous replication does not fail over, because other replicas may lack its last writes', async () => {
    const scene = await startScene({ replication: { protocol: 'REPLICATION_PROTOCOL_A' } })
    scene.cutReplication()
    await scene.cluster.wait(45)
    expect(scene.ready().message).toContain('restore its replication link')

    await scene.cluster.wait(30)
    expect([scene.ready().status, scene.status().node]).toEqual(['True', scene.home.node])
  })

  it('a VM without quorum moves only with --allow-restart, and starts on the target only after the old guest is gone', async () => {
    const { cluster, cutReplication, home, peers } = await startScene()
    const guests = () =>
      cluster.agents.filter((agent) => agent.guests.size > 0).map(({ node }) => node)

    const move = { name: 'web', toNode: peers[0]!.node }
    cutReplication()
    await cluster.wait(2)
    await expect(cluster.call('MoveVirtualMachine', move)).rejects.toThrow('has no quorum')

    home.disconnect()
    await cluster.call('MoveVirtualMachine', { ...move, allowRestart: true })
    await cluster.wait(15)
    expect(guests()).toEqual([home.node])

    await cluster.connect([home])
    expect(guests()).toEqual([move.toNode])
  })
})

describe('a node with a full system disk', () => {
  async function setDisk({ cluster }: Scene, agent: TestAgent, full: boolean): Promise<void> {
    agent.disconnect()
    await agent.connect(cluster.term(), { systemDiskProblem: { full, message: 'ENOSPC' } })
  }

  it.each([0, 1])('is passed over in a failover (peer %d)', async (index) => {
    const scene = await startScene()
    await setDisk(scene, scene.peers[index]!, true)
    await scene.stopAgent()
    scene.cutReplication()
    await scene.expectFailoverAfter(30)
    expect(scene.status().node).toBe(scene.peers[1 - index]!.node)
  })

  it('gets a waiting VM as soon as it has some space', async () => {
    const scene = await startScene()
    for (const peer of scene.peers) await setDisk(scene, peer, true)
    await scene.stopAgent()
    scene.cutReplication()
    await scene.cluster.wait(60)
    expect(scene.peers.filter(({ guests }) => guests.size > 0)).toEqual([])

    await setDisk(scene, scene.peers[1]!, false)
    await scene.cluster.wait(40)
    expect(scene.peers[1]!.guests.size).toBe(1)
  })
})
