import { describe, expect, it } from 'vitest'
import type { ResourceConfig } from '../driver.ts'
import { configureVolume, createTestNetwork, type TestNetwork, type TestNode } from './fixture.ts'

const GIB = 2 ** 30

interface Cluster extends TestNetwork {
  readonly configs: ResourceConfig[]
}

/** A volume that is Primary on n1, with all replicas in sync. */
async function useVolume(count: number, tiebreakers: number, quorum = true): Promise<Cluster> {
  const net = await createTestNetwork(count, { syncBytesPerSecond: GIB })
  const configs = await configureVolume(net.hosts, { tiebreakers, replication: { quorum } })
  const cluster = { ...net, configs }
  setPrimary(cluster, 0)
  await pass(cluster, 3)
  return cluster
}

function setPrimary({ configs }: Cluster, chosen: number | undefined): void {
  configs.forEach((_, index) => {
    change(configs, index, { primary: index === chosen })
  })
}

function change(
  configs: ResourceConfig[],
  index: number,
  replication: Partial<ResourceConfig['replication']>,
): void {
  const config = configs[index]!
  configs[index] = { ...config, replication: { ...config.replication, ...replication } }
}

/** Reconciles all nodes while the clock advances. */
async function pass({ clock, configs, hosts }: Cluster, seconds: number): Promise<void> {
  for (let turn = 0; turn < seconds * 4; turn++) {
    for (const [index, { driver }] of hosts.entries()) {
      await driver.ensureResource(configs[index]!).catch(() => undefined)
    }

    await clock.advance(250)
  }
}

const stateOf = ({ driver }: TestNode) => driver.list()?.get('v')

/** Partitions a node from all others, or reconnects it. */
function cutOff({ hosts, network }: Cluster, name: string, connected = false): void {
  if (!connected) network.isolate(name)

  for (const other of hosts) {
    if (other.name !== name) network.setLink(name, other.name, connected)
  }
}

describe('a simulated volume of two replicas and a tie-breaker', () => {
  it('accepts writes while the primary reaches only the tiebreaker, and suspends them when it reaches no peer', async () => {
    const cluster = await useVolume(3, 1)
    const { clock, hosts, network } = cluster
    const [first, second] = hosts as [TestNode, TestNode]
    network.setLink('n1', 'n2', false)
    await first.write(stateOf(first)!, 0, 'a')
    expect(stateOf(second)).toMatchObject({ disk: 'Outdated' })
    network.setLink('n1', 'n2', true)
    await clock.advance(1_000)
    expect(stateOf(second)).toMatchObject({ disk: 'UpToDate' })
    cutOff(cluster, 'n1')
    expect(stateOf(first)).toMatchObject({ quorum: false, suspended: ['quorum'] })

    let ended = false
    const held = first.kernel.write('v', 4096, 'b').then(() => {
      ended = true
    })

    await clock.advance(60_000)
    expect(ended).toBe(false)
    cutOff(cluster, 'n1', true)
    await clock.advance(1_000)
    await held
    expect(second.contentOf(cluster.configs[1]!.disk!)).toEqual(
      first.contentOf(cluster.configs[0]!.disk!),
    )
  })

  it('does not promote a stale, rebooted replica until the newest replica returns', async () => {
    const cluster = await useVolume(3, 1)
    const [first, second] = cluster.hosts as [TestNode, TestNode]
    second.kernel.powerOff()
    await first.write(stateOf(first)!, 0, 'new')
    first.kernel.powerOff()
    second.kernel.powerOn()
    setPrimary(cluster, 1)
    await pass(cluster, 10)
    expect(stateOf(second)).toMatchObject({ role: 'Secondary', quorum: false })
    first.kernel.powerOn()
    await pass(cluster, 10)
    expect(stateOf(second)).toMatchObject({ role: 'Primary', disk: 'UpToDate' })
    expect(second.kernel.read('v', 0)).toBe('new')
  })

  it('promotes a stale replica when an administrator gives up the newer data', async () => {
    const cluster = await useVolume(3, 1)
    const { configs, hosts, network } = cluster
    const [first, second] = hosts as [TestNode, TestNode]
    await first.write(stateOf(first)!, 0, 'old')
    network.setLink('n1', 'n2', false)
    await first.write(stateOf(first)!, 0, 'new')
    first.kernel.powerOff()
    setPrimary(cluster, 1)
    await pass(cluster, 5)
    expect(stateOf(second)).toMatchObject({ role: 'Secondary', disk: 'Outdated' })
    change(configs, 1, { useOldData: true })
    await pass(cluster, 5)
    expect(stateOf(second)).toMatchObject({ role: 'Primary', disk: 'UpToDate' })
    expect(second.kernel.read('v', 0)).toBe('old')

    change(configs, 0, { discardChanges: true })
    first.kernel.powerOn()
    network.setLink('n1', 'n2', true)
    await pass(cluster, 10)
    expect(first.contentOf(configs[0]!.disk!)).toEqual(second.contentOf(configs[1]!.disk!))
  })
})

describe('a simulated resync', () => {
  it('takes time in proportion to the data size, and makes no progress while paused', async () => {
    const net = await createTestNetwork(2, { syncBytesPerSecond: GIB / 10 })
    const configs = await configureVolume(net.hosts, {
      replication: { firstSync: 'Full', quorum: false },
    })

    configs[1] = { ...configs[1]!, replication: without(configs[1]!) }

    const cluster = { ...net, configs }
    await pass(cluster, 4)

    const [peer] = stateOf(net.hosts[0]!)!.peers
    expect(peer).toMatchObject({ replication: 'SyncSource', disk: 'Inconsistent' })
    expect(peer!.outOfSyncBytes).toBeGreaterThan(0.5 * GIB)

    const setPaused = (syncPaused: boolean) => change(configs, 1, { syncPaused })
    setPaused(true)
    await pass(cluster, 1)

    const left = stateOf(net.hosts[0]!)!.peers[0]!
    expect(left.replication).toBe('PausedSyncS')
    await pass(cluster, 30)
    expect(stateOf(net.hosts[0]!)!.peers[0]).toEqual(left)
    setPaused(false)
    await pass(cluster, 10)
    expect(stateOf(net.hosts[1]!)).toMatchObject({ disk: 'UpToDate' })
  })

  it('leaves a replica behind until it reaches the primary that writes to its source', async () => {
    const cluster = await useVolume(3, 0)
    const [primary, , target] = cluster.hosts
    cutOff(cluster, 'n3')
    await pass(cluster, 15)
    await primary!.write(stateOf(primary!)!, 0, 'missed')

    cutOff(cluster, 'n3', true)
    cluster.network.setLink('n1', 'n3', false)
    await pass(cluster, 15)
    expect(stateOf(target!)?.disk).toBe('Inconsistent')

    cluster.network.setLink('n1', 'n3', true)
    await pass(cluster, 15)
    expect(stateOf(target!)?.disk).toBe('UpToDate')
  })
})

function without({ replication }: ResourceConfig): ResourceConfig['replication'] {
  const { firstSync: _, ...rest } = replication
  return rest
}

describe('data written to a simulated volume', () => {
  it('is stored on the connected replicas, and reaches a powered-off replica after that node returns', async () => {
    const cluster = await useVolume(3, 0)
    const [first, second, third] = cluster.hosts as [TestNode, TestNode, TestNode]
    third.kernel.powerOff()
    for (let block = 0; block < 8; block++) await first.write(stateOf(first)!, block * 4096, 'x')
    expect(second.contentOf(cluster.configs[1]!.disk!).size).toBe(8)
    expect(third.contentOf(cluster.configs[2]!.disk!).size).toBe(0)
    expect(stateOf(first)!.peers.find(({ node }) => node === 'n3')).toMatchObject({
      outOfSyncBytes: 8 * 4096,
    })
    third.kernel.powerOn()
    await pass(cluster, 3)
    expect(third.contentOf(cluster.configs[2]!.disk!).size).toBe(8)
  })

  it('is compared by an online verify, which reports the differing blocks', async () => {
    const cluster = await useVolume(3, 0)
    const [first] = cluster.hosts as [TestNode]
    await first.write(stateOf(first)!, 0, 'x')
    first.damage(cluster.configs[0]!.disk!, 0)
    change(cluster.configs, 0, { verifyToken: 'now' })
    await pass(cluster, 3)
    expect(stateOf(first)!.peers.map(({ outOfSyncBytes }) => outOfSyncBytes)).toEqual([4096, 4096])
  })
})

it('the simulated DRBD still replicates a write that was interrupted by a resync between two secondaries', async () => {
  const cluster = await useVolume(3, 0)
  const { configs, hosts, network } = cluster

  // Only n2 receives the write before n1 loses quorum. It then resyncs from n3.
  network.dropPackets('n1', 'n3')

  const write = hosts[0]!.kernel.write('v', 0, 'x')
  await pass(cluster, 1)
  network.setLink('n1', 'n2', false)
  network.setLink('n1', 'n3', false)
  await pass(cluster, 1)

  network.setLink('n1', 'n2', true)
  await pass(cluster, 1)
  await write

  // n3 can now get it only from n2.
  hosts[0]!.kernel.powerOff()
  await pass(cluster, 3)

  const blocks = hosts.map((host, index) => host.contentOf(configs[index]!.disk!).get(0))
  expect(blocks).toEqual(['x', 'x', 'x'])
})

it('keeps the marks that a resync target gets for writes which its source misses', async () => {
  const cluster = await useVolume(3, 0)
  const { configs, hosts, network } = cluster
  setPrimary(cluster, undefined)
  change(configs, 2, { syncPaused: true })
  await pass(cluster, 1)

  // A new connection begins an empty resync from n2 to n3, which stays paused.
  network.setLink('n2', 'n3', false)
  network.setLink('n1', 'n2', false)
  await pass(cluster, 1)
  network.setLink('n2', 'n3', true)
  await pass(cluster, 1)

  setPrimary(cluster, 0)
  await pass(cluster, 2)
  await Promise.all([hosts[0]!.kernel.write('v', 4096, 'x'), pass(cluster, 1)])

  change(configs, 2, { syncPaused: false })
  await pass(cluster, 2)
  await Promise.all([hosts[0]!.kernel.write('v', 8192, 'y'), pass(cluster, 1)])

  setPrimary(cluster, undefined)
  await pass(cluster, 2)
  network.setLink('n1', 'n2', true)
  await pass(cluster, 3)

  const blocks = hosts.map((host, index) => host.contentOf(configs[index]!.disk!).get(4096))
  expect(blocks).toEqual(['x', 'x', 'x'])
})

it('begins a new data generation when a write in flight completes without its lost peer', async () => {
  const cluster = await useVolume(2, 0, false)
  const { clock, hosts, network } = cluster
  const [first, second] = hosts as [TestNode, TestNode]

  const inFlight = first.kernel.write('v', 0, 'acknowledged')
  network.setLink('n1', 'n2', false)
  await clock.advance(1_000)
  await inFlight

  // With equal generations, the new primary would become the sync source and undo the write.
  setPrimary(cluster, 1)
  await pass(cluster, 1)
  network.setLink('n1', 'n2', true)
  await clock.advance(1_000)

  expect(stateOf(second)).toMatchObject({ role: 'Primary', peers: [{ connection: 'StandAlone' }] })
})

it("keeps a diskless primary's write marked if its only copy resyncs before the write completes", async () => {
  const cluster = await useVolume(4, 2)
  const { configs, hosts, network } = cluster
  for (const index of configs.keys()) {
    change(configs, index, { primary: index >= 2, twoPrimariesUntil: Number.MAX_SAFE_INTEGER })
  }

  await pass(cluster, 3)
  expect(hosts.slice(2).map((host) => stateOf(host)!.role)).toEqual(['Primary', 'Primary'])

  // Only n2 receives the write of n4. The other primary then outdates n2, which resyncs from n1.
  network.dropPackets('n4', 'n1')

  const write = hosts[3]!.kernel.write('v', 0, 'x')
  await pass(cluster, 1)
  network.setLink('n2', 'n3', false)
  network.setLink('n1', 'n4', false)
  await pass(cluster, 1)
  await write

  network.setLink('n2', 'n3', true)
  network.setLink('n1', 'n4', true)
  await pass(cluster, 3)

  const blocks = [0, 1].map((index) => hosts[index]!.contentOf(configs[index]!.disk!).get(0))
  expect(blocks).toEqual(['x', 'x'])
})

describe('a simulated volume that needs two copies', () => {
  async function useTwoCopies(count: number, moduleVersion = '9.3.3'): Promise<Cluster> {
    const net = await createTestNetwork(count, { moduleVersion, syncBytesPerSecond: 4096 })
    const replication = { copies: 2, quorum: moduleVersion !== '8.4.11' }
    const cluster = { ...net, configs: await configureVolume(net.hosts, { replication }) }
    setPrimary(cluster, 0)
    await pass(cluster, 3)
    return cluster
  }

  const blocksAt = ({ configs, hosts }: Cluster, offset: number) =>
    hosts.map((host, index) => host.contentOf(configs[index]!.disk!).get(offset))

  /** Has n1 write 20 blocks that n2 misses, and starts their resync, which takes 20 s. */
  async function beginResync(cluster: Cluster): Promise<void> {
    const [first] = cluster.hosts as [TestNode]
    cutOff(cluster, 'n2')
    for (let block = 0; block < 20; block++) await first.write(stateOf(first)!, block * 4096, 'x')
    cutOff(cluster, 'n2', true)
    await pass(cluster, 1)
  }

  it('does not count a resyncing peer, and resumes when its resync ends', async () => {
    const cluster = await useTwoCopies(3)
    const [first] = cluster.hosts as [TestNode]
    await beginResync(cluster)

    cutOff(cluster, 'n3')
    expect(stateOf(first)).toMatchObject({ quorum: false, suspended: ['quorum'] })
    await pass(cluster, 25)
    expect(stateOf(first)).toMatchObject({ quorum: true, suspended: [] })
  })

  it('never resyncs an Inconsistent disk from a peer of an older generation', async () => {
    const cluster = await useTwoCopies(3)
    const [first, second, third] = cluster.hosts as [TestNode, TestNode, TestNode]
    cutOff(cluster, 'n3')
    await first.write(stateOf(first)!, 0, 'new')
    second.invalidate(cluster.configs[1]!.disk!)
    first.kernel.powerOff()

    cluster.network.setLink('n2', 'n3', true)
    await cluster.clock.advance(10_000)
    expect(stateOf(second)).toMatchObject({ disk: 'Inconsistent' })
    expect(stateOf(third)!.peers[1]).toMatchObject({ replication: 'Established' })
    expect(blocksAt(cluster, 0)).toEqual(['new', 'new', undefined])
  })

  it.each([
    ['is undone by the new generation of its successor', 0, undefined],
    ['survives on its disk alone if its successor begins no generation', 1, 'x'],
  ])("a replaced writer's frozen write %s", async (_, twoPrimariesUntil, leftOver) => {
    const cluster = await useTwoCopies(3)
    const write = cluster.hosts[0]!.kernel.write('v', 4096, 'x').catch(() => 'failed')
    cutOff(cluster, 'n1')

    // The driver rewrites no block while dual-primary mode is requested.
    change(cluster.configs, 1, { primary: true, twoPrimariesUntil })
    await pass(cluster, 1)
    cutOff(cluster, 'n1', true)
    await pass(cluster, 10)

    expect(await write).toBe('failed')
    expect(cluster.hosts.map((host) => stateOf(host)!.disk)).toEqual(Array(3).fill('UpToDate'))
    expect(blocksAt(cluster, 4096)).toEqual([leftOver, undefined, undefined])
  })

  it('on DRBD 8.4, writes on alone after an orderly stop of the peer, which is Outdated', async () => {
    const cluster = await useTwoCopies(2, '8.4.11')
    const [first, second] = cluster.hosts as [TestNode, TestNode]
    change(cluster.configs, 1, { parked: true })
    await pass(cluster, 1)
    await first.write(stateOf(first)!, 0, 'alone')
    expect(first.driver.isConfigured(cluster.configs[0]!)).toBe(false)

    first.kernel.powerOff()
    change(cluster.configs, 1, { parked: false })
    await pass(cluster, 1)
    expect(stateOf(second)!.disk).toBe('Outdated')
  })

  it('on DRBD 8.4, is Consistent after a reboot without its peer, and is promoted only with a grant', async () => {
    const cluster = await useTwoCopies(2, '8.4.11')
    const [first, second] = cluster.hosts as [TestNode, TestNode]
    for (const { kernel } of [first, second]) kernel.powerOff()
    first.kernel.powerOn()
    await pass(cluster, 3)
    expect(stateOf(first)).toMatchObject({ role: 'Secondary', disk: 'Consistent' })

    const { copies: _, ...replication } = cluster.configs[0]!.replication
    cluster.configs[0] = { ...cluster.configs[0]!, replication }
    await pass(cluster, 1)
    expect(stateOf(first)).toMatchObject({ role: 'Primary', disk: 'UpToDate' })
  })
})
