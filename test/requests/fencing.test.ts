/** When the coordinator has a node powered off, and when it lets the node's VMs fail over. */
import type { BmcCommand, FencerBmc, HardwareSection, NodePower } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { vm } from './examples.ts'

interface FakeFencer {
  readonly commands: BmcCommand[]
  /** Returns an error for the command, "hang" for no result, or "" to run it. */
  fault: (command: BmcCommand) => string
  disconnect(): void
}

interface Scene extends AsyncDisposable {
  readonly cluster: TestCluster
  /** The node of VM "web", and the one with its other replica. */
  readonly home: string
  readonly peer: string
  /** Nodes without power. */
  readonly off: Set<string>
  addFencer(name?: string, settings?: Partial<FencerBmc>, nodes?: readonly string[]): FakeFencer
  hang(node: string): void
  power(node: string): NodePower | undefined
  vmNode(): string
}

const NODES = ['n0', 'n1', 'n2', 'n3']
const disksOn = (...nodes: string[]): object => ({
  disks: [
    { name: 'root', newVolume: { spec: { sizeBytes: 2 ** 20, replicas: nodes.length, nodes } } },
  ],
})

/** The test cluster replaces the replicas of an offline node within seconds otherwise. */
async function delayHealing({ term }: TestCluster): Promise<void> {
  const { admission, pipeline } = term()
  const settings = { healAfterMs: 3_600_000 }
  await pipeline.submit(admission.plain('UpdateReplicationSettings', 'test', { settings }))
}

async function startScene(nodeCount = NODES.length): Promise<Scene> {
  const cluster = await startCluster({ drbd: 8, nodeCount })
  await delayHealing(cluster)
  await cluster.call('CreateVirtualMachine', vm('web', disksOn('n0', 'n1')))
  await cluster.wait(15)

  const vmNode = (): string => cluster.state.virtualMachines.get('web')!.status.node
  const off = new Set<string>()
  return {
    cluster,
    off,
    vmNode,
    home: vmNode(),
    peer: vmNode() === 'n0' ? 'n1' : 'n0',
    power: (node) => cluster.state.nodes.get(node)!.status.power,
    hang(node) {
      for (const agent of cluster.agents) {
        if (agent.node === node) agent.disconnect()
        else agent.losePeer(node)
      }
    },
    addFencer(name = 'f1', settings = {}, nodes = NODES) {
      const defaults = { address: 'ipmi://bmc', automatic: true, delaySeconds: 10 }
      const bmcs = nodes.map((node) => ({ node, ...defaults, ...settings }))

      const offer = (command: BmcCommand): boolean => {
        const { id, node, switchTo } = command
        fencer.commands.push(command)

        const error = fencer.fault(command)
        if (error === '' && switchTo) off[switchTo === 'Off' ? 'add' : 'delete'](node)
        if (error !== 'hang') session.receive({ id, error, state: off.has(node) ? 'Off' : 'On' })
        return true
      }

      const stream = { offer, close: () => undefined }
      const session = cluster.term().power.accept({ name, bmcs }, stream)
      const fencer: FakeFencer = { commands: [], fault: () => '', disconnect: session.ended }
      return fencer
    },
    [Symbol.asyncDispose]: cluster[Symbol.asyncDispose],
  }
}

const setPower = ({ call }: TestCluster, name: string, action: string, flags = {}) =>
  call('SetNodePower', { name, action: `NODE_POWER_ACTION_${action}`, ...flags })

async function verdict({ call }: TestCluster, name = 'web'): Promise<object> {
  const response = await call('GetVirtualMachine', { name })
  return (response as { virtualMachine: { status: { failover: object } } }).virtualMachine.status
    .failover
}

describe('automatic fencing', () => {
  it('powers a hung node off after the delay, even if another fencer hangs', async () => {
    await using scene = await startScene()
    const { cluster, home, off, peer } = scene
    const hung = scene.addFencer('f0')
    scene.addFencer()
    await cluster.wait(2)
    hung.fault = () => 'hang'
    scene.hang(home)
    await cluster.wait(15)
    expect([...off]).toEqual([])
    await cluster.wait(7)
    expect([...off]).toEqual([home])
    expect(cluster.agents.find(({ node }) => node === peer)!.guests.size).toBe(1)
    await cluster.wait(15)
    expect(scene.power(home)).toMatchObject({ state: 'Off', notFencedReason: '' })
    expect(cluster.term().power.status().attempts).toEqual({ succeeded: 1, failed: 0 })
    expect(cluster.problems).toEqual([])
  })

  it.each([0, 1, 2])('restarts a VM within 20 s, with a fault after %d s', async (offset) => {
    await using scene = await startScene()
    const { cluster, home, peer } = scene
    scene.addFencer('f1', { delaySeconds: 5 })
    await cluster.wait(2 + offset)

    const failedAt = cluster.clock.now()
    const { guests } = cluster.agents.find(({ node }) => node === peer)!
    scene.hang(home)
    while (guests.size === 0 && cluster.clock.now() < failedAt + 30_000) await cluster.wait(1)
    expect(cluster.clock.now() - failedAt).toBeLessThan(20_000)
  })

  it.each<[string, (scene: Scene, fencer: FakeFencer) => unknown]>([
    ['more than a third', (scene) => scene.hang('n3')],
    [
      'may be running',
      async (scene) => {
        await scene.cluster.call('DrainNode', { name: 'n3', keepReplicas: true })
        scene.hang('n3')
      },
    ],
    ['is disabled', (scene) => scene.addFencer('f2', { automatic: false })],
    ['no fencer is connected', (_, fencer) => fencer.disconnect()],
    ['wrong password', (_, fencer) => Object.assign(fencer, { fault: () => 'wrong password' })],
    [
      'cannot power off',
      (_, fencer) => {
        fencer.fault = ({ switchTo }) => (switchTo ? 'timed out' : '')
      },
    ],
    [
      'runs on the node itself',
      (scene, fencer) => {
        fencer.disconnect()
        scene.addFencer(scene.home)
      },
    ],
    ['was powered on', ({ cluster, home }) => setPower(cluster, home, 'CYCLE', { force: true })],
    [
      'no volume that is known to be up to date',
      ({ cluster, peer }) => {
        // The primary continues alone, so the other replica is outdated.
        for (const agent of cluster.agents) agent.losePeer(peer)
        return cluster.wait(1)
      },
    ],
  ])('leaves the VM in place and reports "%s"', async (reason, arrange) => {
    await using scene = await startScene()
    const { cluster, home } = scene
    const fencer = scene.addFencer()
    await cluster.wait(2)
    await arrange(scene, fencer)
    scene.hang(home)
    await cluster.wait(35)
    expect(scene.power(home)!.notFencedReason).toContain(reason)
    expect([[...scene.off], scene.vmNode()]).toEqual([[], home])
    expect(await verdict(cluster)).toMatchObject({ automatic: false })
  })

  it('spares a node whose DRBD peer still reaches it', async () => {
    await using scene = await startScene()
    const { cluster, home } = scene
    scene.addFencer()
    cluster.agents.find(({ node }) => node === home)!.disconnect()
    await cluster.wait(30)
    expect(scene.power(home)!.notFencedReason).toContain('still replicates')
    await expect(setPower(cluster, home, 'OFF')).rejects.toThrow('still replicates')
    expect([...scene.off]).toEqual([])
  })

  it('gives the last node time to reconnect after a large outage', async () => {
    await using scene = await startScene()
    const { cluster, home } = scene
    scene.addFencer()
    scene.hang(home)
    scene.hang('n3')
    await cluster.wait(30)
    await cluster.connect(cluster.agents.slice(3))
    await cluster.wait(50)
    expect([...scene.off]).toEqual([])
    await cluster.wait(25)
    expect([...scene.off]).toEqual([home])
  })

  it('gives a node time to reconnect when its BMC comes back', async () => {
    await using scene = await startScene()
    const { cluster, home } = scene
    const fencer = scene.addFencer()
    fencer.fault = () => 'no answer'
    scene.hang(home)
    await cluster.wait(25)
    fencer.fault = () => ''
    await cluster.wait(50)
    expect([...scene.off]).toEqual([])
    await cluster.wait(25)
    expect([...scene.off]).toEqual([home])
  })

  it('spares a node that was granted a sole copy while its peer was offline', async () => {
    await using scene = await startScene(6)
    const { cluster, home, peer } = scene
    scene.addFencer()
    scene.hang(peer)
    await cluster.wait(30)
    expect(cluster.state.volumes.get('web-root')!.status.soleCopies).toMatchObject([{ node: home }])

    scene.hang(home)
    await cluster.wait(10)
    await cluster.connect(cluster.agents.filter(({ node }) => node === peer))
    await cluster.wait(30)
    expect([...scene.off]).toEqual([])
    expect(scene.power(home)!.notFencedReason).toContain('known to be up to date')
  })

  it('fences a node that went offline with its peer, since it could not write alone', async () => {
    await using scene = await startScene(6)
    const { cluster, home, peer } = scene
    scene.addFencer()
    for (const agent of cluster.agents.slice(0, 2)) agent.disconnect()
    await cluster.wait(30)
    expect([...scene.off]).toEqual([])

    scene.hang(home)
    await cluster.connect(cluster.agents.filter(({ node }) => node === peer))
    await cluster.wait(30)
    expect([...scene.off]).toEqual([home])
  })

  it('fences one node at a time', async () => {
    await using scene = await startScene(6)
    const { cluster, home } = scene
    await cluster.call('CreateVirtualMachine', vm('db', disksOn('n2', 'n3')))

    const fencer = scene.addFencer()
    fencer.fault = ({ switchTo }) => (switchTo ? 'hang' : '')
    await cluster.wait(11)
    scene.hang(home)
    scene.hang(cluster.state.virtualMachines.get('db')!.status.node)
    await cluster.wait(30)
    expect(fencer.commands.filter(({ switchTo }) => switchTo)).toHaveLength(1)
    await expect(setPower(cluster, home, 'ON')).rejects.toThrow('is in progress')
    fencer.disconnect()
    scene.addFencer()
    await cluster.wait(75)
    expect(scene.off.size).toBe(2)
  })

  it('powers off a second failed node of five but not a third, whose VM fails over only once its BMC reports it off', async () => {
    await using scene = await startScene(5)
    const { cluster, home, off, peer } = scene
    const nodeOfDb = (): string => cluster.state.virtualMachines.get('db')!.status.node
    await cluster.call('CreateVirtualMachine', vm('db', disksOn('n2', 'n3')))
    scene.addFencer()
    scene.hang('n4')
    await cluster.wait(11)
    await cluster.call('ConfirmNodeOff', { name: 'n4' })
    scene.hang(home)
    await cluster.wait(25)
    expect([[...off], scene.vmNode()]).toEqual([[home], peer])

    const third = nodeOfDb()
    scene.hang(third)
    await cluster.wait(25)
    expect([[...off], nodeOfDb()]).toEqual([[home], third])
    expect(scene.power(third)!.notFencedReason).toContain('more than half')
    off.add(third)
    await cluster.wait(25)
    expect(nodeOfDb()).toBe(third === 'n2' ? 'n3' : 'n2')
  })

  it('does not count a node that is off for maintenance toward the limit of fenced nodes', async () => {
    await using scene = await startScene(3)
    const { cluster, home, off, peer } = scene
    scene.addFencer()
    await cluster.call('UpdateNode', { name: 'n2', schedulable: false })
    off.add('n2')
    scene.hang('n2')
    await cluster.wait(10)
    scene.hang(home)
    await cluster.wait(25)
    expect([[...off], scene.vmNode()]).toEqual([['n2', home], peer])
  })

  it("fences a node that fails before a new VM's volume is attached", async () => {
    await using scene = await startScene()
    const { cluster } = scene
    const nodeOfDb = (): string => cluster.state.virtualMachines.get('db')!.status.node
    scene.addFencer()
    await cluster.call('CreateVirtualMachine', vm('db', disksOn('n2', 'n3')))

    const first = nodeOfDb()
    scene.hang(first)
    await cluster.wait(40)
    expect([[...scene.off], nodeOfDb()]).toEqual([[first], first === 'n2' ? 'n3' : 'n2'])
  })

  it('starts over when fencer and leader die between power-off and confirmation', async () => {
    await using scene = await startScene()
    const { cluster, home, off, peer } = scene
    scene.addFencer().fault = ({ node, switchTo }) => (switchTo && off.add(node) ? 'hang' : '')
    scene.hang(home)
    await cluster.wait(25)
    expect([[...off], scene.vmNode()]).toEqual([[home], home])
    await cluster.restart(await cluster.records())
    await cluster.connect(cluster.agents.filter(({ node }) => node !== home))
    scene.addFencer()
    await cluster.wait(30)
    expect(scene.vmNode()).toBe(peer)
  })
})

describe('node power control', () => {
  it('needs a connected fencer daemon, and needs the force option for a node that is online', async () => {
    await using scene = await startScene()
    const { cluster, home } = scene
    await expect(setPower(cluster, home, 'ON')).rejects.toThrow('no fencer is configured')

    const { commands } = scene.addFencer()
    await expect(setPower(cluster, 'n9', 'ON')).rejects.toMatchObject({ code: 'NOT_FOUND' })
    await expect(setPower(cluster, home, 'UNSPECIFIED')).rejects.toThrow('action')
    await expect(setPower(cluster, home, 'CYCLE')).rejects.toThrow('is Online')
    expect(await setPower(cluster, home, 'OFF', { force: true, dryRun: true })).toMatchObject({
      warnings: expect.arrayContaining([expect.stringContaining('virtual machine web')]),
    })
    await setPower(cluster, home, 'CYCLE', { force: true })
    expect(commands.flatMap(({ switchTo }) => switchTo ?? [])).toEqual(['Off', 'On'])
  })

  it('fences an offline node on request, beyond the limit for automatic fencing', async () => {
    await using scene = await startScene()
    const { cluster, home, peer } = scene
    scene.addFencer()
    scene.hang(home)
    scene.hang('n3')
    await cluster.wait(10)
    await setPower(cluster, home, 'OFF')
    await cluster.wait(2)
    expect(scene.vmNode()).toBe(peer)
  })

  it('reports a BMC that refused a power change, until a later power change succeeds', async () => {
    await using scene = await startScene()
    const fencer = scene.addFencer()
    fencer.fault = ({ switchTo }) => (switchTo ? 'read-only' : '')

    const cycle = (): Promise<object> => setPower(scene.cluster, 'n3', 'CYCLE', { force: true })
    await expect(cycle()).rejects.toThrow('cannot power off node "n3": fencer f1: read-only')
    await scene.cluster.call('CheckNodePower', { name: 'n3' })
    expect(scene.power('n3')!.problem).toContain('read-only')
    fencer.fault = () => ''
    await cycle()
    expect(scene.power('n3')).toMatchObject({ state: 'On', problem: '' })
  })

  it('does not identify a server to the fencer by a serial number that two nodes share', async () => {
    await using scene = await startScene()
    const { admission, pipeline } = scene.cluster.term()
    const meta = { name: 'system', sha256: '1', collectedAt: 0, status: 'OK', gaps: [] }
    for (const node of ['n0', 'n1']) {
      const facts = { uuid: `uuid-${node}`, serial: 'chassis' }
      const sections = [{ name: 'system', meta, facts } as unknown as HardwareSection]
      await pipeline.submit(admission.plain('RecordInventory', 'test', { node, sections }))
    }

    const { commands } = scene.addFencer()
    await scene.cluster.call('CheckNodePower', { name: 'n1' })
    expect(commands[0]).toMatchObject({ node: 'n1', uuid: 'uuid-n1', serial: '' })
  })
})

it('lists a fencer daemon as connected only until it disconnects', async () => {
  await using scene = await startScene()
  const check = (): Promise<object> => scene.cluster.call('CheckNodePower', { name: 'n1' })
  const fencer = scene.addFencer()
  expect(await check()).toMatchObject({ connectedFencers: ['f1'] })
  fencer.disconnect()
  await scene.cluster.wait(2)
  expect(await check()).not.toMatchObject({ connectedFencers: ['f1'] })
  expect(scene.power('n1')!.fencers).toEqual(['f1'])
})

it('raises a finding for a broken BMC or a lost fencer, until the BMC is removed', async () => {
  await using scene = await startScene()
  const { cluster } = scene
  const finding = async () => (await cluster.findings()).find((one) => one.reason === 'BmcUnusable')
  const fencer = scene.addFencer()
  await cluster.wait(2)
  expect(await finding()).toBeUndefined()
  fencer.fault = ({ node }) => (node === 'n2' ? 'wrong password' : '')
  await cluster.wait(300)
  expect(await finding()).toMatchObject({ count: 1, effect: 'fencer f1: wrong password' })
  fencer.disconnect()
  await cluster.wait(2)
  expect(await finding()).toMatchObject({ count: 4, effect: 'no fencer is connected' })
  scene.addFencer('f1', {}, ['n0'])
  await cluster.wait(2)
  expect([await finding(), scene.power('n2')]).toEqual([undefined, undefined])
})

describe('the prediction of whether a VM can fail over', () => {
  it('names what would prevent a failover', async () => {
    await using scene = await startScene()
    const { cluster, peer } = scene
    expect(await verdict(cluster)).toMatchObject({ automatic: false, reason: 'NoFencing' })
    scene.addFencer()

    const blocked = { ...disksOn('n2', 'n3'), evictionPolicy: 'EVICTION_POLICY_BLOCK' }
    await cluster.call('CreateVirtualMachine', vm('blocked', blocked))
    await cluster.call('CreateVirtualMachine', vm('single', disksOn('n2')))
    await cluster.wait(11)
    expect(await verdict(cluster)).toMatchObject({ automatic: true, reason: 'Fencing' })
    expect(await verdict(cluster, 'blocked')).toMatchObject({ reason: 'NotMovable' })
    expect(await verdict(cluster, 'single')).toMatchObject({ reason: 'NotReplicated' })
    await cluster.call('UpdateNode', { name: peer, schedulable: false })
    expect(await verdict(cluster)).toMatchObject({ automatic: false, reason: 'NoCapacity' })
  })

  it('relies on DRBD quorum while the other replicas are online', async () => {
    await using cluster = await startCluster({ capabilities: ['machine-watchdog'] })
    await delayHealing(cluster)
    await cluster.call('CreateVirtualMachine', vm('web', disksOn('n0', 'n1', 'n2')))
    await cluster.wait(15)
    expect(await verdict(cluster)).toMatchObject({ automatic: true, reason: 'Quorum' })

    const home = cluster.state.virtualMachines.get('web')!.status.node
    cluster.agents.find(({ node }) => node !== home)!.disconnect()
    await cluster.wait(10)
    expect(await verdict(cluster)).toMatchObject({
      automatic: false,
      message: expect.stringContaining('too few replicas left'),
    })
  })
})
