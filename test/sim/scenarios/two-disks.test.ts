/**
 * A write is on two disks, or the record names its sole copy. The safety checks watch every
 * acknowledgement, and a script that repairs its faults ends with equal, complete replicas.
 */
import { describe, expect, it } from 'vitest'
import { GIB } from '../admin.ts'
import { findDevice } from '../devices.ts'
import { all } from '../injector.ts'
import { runScenario, type Scenario, type ScenarioOptions } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  soleCopiesOf,
  untilWritten,
} from './steps.ts'

const NODES = ['n1', 'n2', 'n3']
/** Longer than it takes to mark a node Offline. */
const OFFLINE_MS = 15_000
const LAYOUTS = [
  { drbd: 9, replicas: 2 },
  { drbd: 9, replicas: 3 },
  { drbd: 8, replicas: 2 },
] as const

/** Starts with an application that writes to the volume "v" on n1. No replica is replaced. */
function withWriter(
  { replicas, ...options }: ScenarioOptions & { readonly replicas: number },
  script: (scenario: Scenario) => Promise<void>,
): Promise<void> {
  return runScenario(options, async (scenario) => {
    await scenario.run('UpdateSettings', { values: { 'replication.heal-after': 3_600_000 } })

    // A list of nodes in the spec would also rule out the other nodes for later.
    const spare = NODES.slice(replicas)
    for (const node of spare) await scenario.run('DrainNode', { node, concurrency: 0 })
    await scenario.createVolume('v', { replicas })
    for (const node of spare) await scenario.run('RestoreNode', { node })

    await scenario.run('AttachVolume', { ...ATTACH, node: 'n1' })
    await expectWrites(scenario)
    await expectRepaired(scenario)
    await script(scenario)
  })
}

const volumeOf = ({ state }: Scenario) => state().volumes.get('v')!

async function expectWrites({ until, world }: Scenario): Promise<void> {
  const { count } = world.journal
  expect(await until(() => world.journal.count > count + 1)).toBeLessThan(OFFLINE_MS)
}

/** Asks for the volume on `node` as an operator would, without consent to any loss. */
async function tryTakeOver({ attempt, wait }: Scenario, node: string): Promise<void> {
  await wait(OFFLINE_MS)
  await attempt('DetachVolume', { volume: 'v', node: 'n1' })
  await wait(2_000)
  await attempt('AttachVolume', { ...ATTACH, node })
}

/** Starts a write on n1, and resolves with its outcome. */
function startWrite({ host, world }: Scenario): Promise<'acknowledged' | 'failed'> {
  return world.journal.write(findDevice(host('n1'), 'v')!).then(
    () => 'acknowledged',
    () => 'failed',
  )
}

describe('a change of replicas', () => {
  it('keeps an isolated writer from writing alone after one of three nodes was deleted', () =>
    runScenario({}, async (scenario) => {
      const { createVm, faults, guestsOf, isWriting, run, until, wait } = scenario
      const writer = await createVm('web', 3)
      const [lost = '', survivor] = NODES.filter((node) => node !== writer)
      faults.destroy(lost)
      await wait(2 * OFFLINE_MS)
      await run('LoseNode', { node: lost, acceptDataLoss: false })
      await wait(2 * OFFLINE_MS)
      expect(isWriting('web')).toBe(true)

      const { journal } = scenario.world
      let isolatedWrites = 0
      faults.isolate(writer)
      await wait(100)
      journal.onAcknowledge(({ node }) => {
        if (node === writer) isolatedWrites++
      })
      await wait(120_000)
      expect(isolatedWrites).toBe(0)

      faults.powerOff(writer)
      await run('ConfirmNodeOff', { node: writer, why: 'its power was cut' })
      await until(() => isWriting('web'))
      expect(guestsOf('web')).toEqual([survivor])
    }))

  it.each([8, 9] as const)(
    'keeps a replica that is removed as the other dies, on DRBD %i',
    (drbd) =>
      withWriter({ drbd, replicas: 2 }, async (scenario) => {
        scenario.faults.destroy('n1')
        await scenario.attempt('RemoveReplica', { volume: 'v', node: 'n2' })
        await scenario.wait(120_000)
        expect(completeDisks(scenario)).toEqual(['n2'])
      }),
  )

  it('attaches nowhere beside a stale replica that has not reported the end of its resync', () =>
    withWriter({ replicas: 2 }, async (scenario) => {
      const { attempt, faults, run, state, until, wait } = scenario
      const reported = () => volumeOf(scenario).status.replicas.find(({ node }) => node === 'n2')
      const reconnect = faults.isolate('n2')
      await run('AddReplica', { volume: 'v', node: 'n3', pool: '' })
      await run('UpdateResync', { volume: 'v', paused: true, priority: undefined })
      await expectWrites(scenario)

      // The coordinator's last word from n2 is that it resyncs.
      reconnect()
      await until(() => reported()?.replication?.disk === 'Inconsistent')
      await run('UpdateResync', { volume: 'v', paused: false, priority: undefined })
      await until(() => kernelOf(scenario, 'n2')?.peers[0]?.replication === 'SyncTarget', 1)
      faults.cutControl('n2')
      await until(() => kernelOf(scenario, 'n2')?.disk === 'UpToDate', 10)
      expect(reported()?.replication?.disk).toBe('Inconsistent')

      const { meta } = state().runningOperation('ReplicaAdd', 'volume/v')!
      await run('CancelOperation', { name: meta.name })
      await wait(1_000)
      faults.cutReplication('n1')
      await expectWrites(scenario)
      await run('DetachVolume', { volume: 'v', node: 'n1' })
      await until(() => kernelOf(scenario, 'n1')?.role === 'Secondary')

      await attempt('AttachVolume', { ...ATTACH, node: 'n3' })
      await expectNoWrites(scenario, 2 * OFFLINE_MS)
    }))
})

describe.each([8, 9] as const)('a pair on DRBD %i', (drbd) => {
  const pair = { drbd, replicas: 2 }

  it('writes alone under a grant, which ends without a pause after the resync', () =>
    withWriter(pair, async (scenario) => {
      const powerOn = scenario.faults.powerOff('n2')
      await expectWrites(scenario)
      expect(soleCopiesOf(scenario)).toEqual(['n1'])

      const device = findDevice(scenario.host('n1'), 'v')!
      let hasPaused = false
      scenario.world.clock.afterEachStep(() => {
        hasPaused ||= !device.acceptsWrites()
      })

      powerOn()
      await expectRepaired(scenario)
      expect([soleCopiesOf(scenario), hasPaused]).toEqual([[], false])
    }))

  it('stays frozen without a coordinator, and resumes when a short partition heals', () =>
    withWriter(pair, async (scenario) => {
      scenario.faults.stopCoordinator()
      const reconnect = scenario.faults.cutLink('n1', 'n2')
      await expectNoWrites(scenario, OFFLINE_MS)

      reconnect()
      await expectWrites(scenario)
      await expectRepaired(scenario)
    }))

  it('waits for a writer that died under a grant, even if it is fenced', () =>
    withWriter(pair, async (scenario) => {
      const { faults, run, wait } = scenario
      const powerOnPeer = faults.powerOff('n2')
      await expectWrites(scenario)
      faults.powerOff('n1')
      powerOnPeer()

      await wait(OFFLINE_MS)
      await run('ConfirmNodeOff', { node: 'n1', why: 'no light is on' })
      await tryTakeOver(scenario, 'n2')
      await expectNoWrites(scenario, 2 * OFFLINE_MS)

      await expectRepaired(scenario)
      await tryTakeOver(scenario, 'n2')
      await expectWrites(scenario)
    }))

  it('resumes a writer that reboots under a grant while its peer stays away', () =>
    withWriter(pair, async (scenario) => {
      scenario.faults.powerOff('n2')
      await expectWrites(scenario)
      scenario.faults.powerOff('n1')()
      await expectWrites(scenario)
      await expectRepaired(scenario)
    }))

  it('keeps writing while its other replica moves, and while that is removed', () =>
    withWriter(pair, async (scenario) => {
      const { run, until } = scenario
      const holders = () => completeDisks(scenario)

      await run('MoveReplica', { volume: 'v', fromNode: 'n2', toNode: 'n3', toPool: '' })
      await expectWrites(scenario)
      await expectRepaired(scenario)
      expect(holders()).toEqual(['n1', 'n3'])

      await run('RemoveReplica', { volume: 'v', node: 'n3' })
      await until(() => volumeOf(scenario).status.replicas.length === 1)
      await expectWrites(scenario)
      expect(holders()).toEqual(['n1'])
    }))
})

describe.each(LAYOUTS)('$replicas replicas on DRBD $drbd', (layout) => {
  const peers = NODES.slice(1, layout.replicas)

  /** DRBD 8.4 has no quorum, so only fencing proves that its writer has stopped. */
  async function fenceOnDrbd8({ faults, run, wait }: Scenario): Promise<void> {
    if (layout.drbd === 9) return

    faults.powerOff('n1')
    await wait(OFFLINE_MS)
    await run('ConfirmNodeOff', { node: 'n1', why: 'its power was cut' })
  }

  it('stalls a writer for at most 5 s when a peer loses power', () =>
    withWriter(layout, async (scenario) => {
      const { faults, until } = scenario
      const link = () => kernelOf(scenario, 'n1')!.peers.find(({ node }) => node === 'n2')!
      let outcome: string | undefined
      faults.powerOff('n2')
      void startWrite(scenario).then((result) => {
        outcome = result
      })

      // The module needs up to 3.8 s to notice, whatever the simulated one does.
      await until(() => link().connection !== 'Connected', 10)
      expect(3_800 + (await until(() => outcome, 10))).toBeLessThanOrEqual(5_000)
      expect(outcome).toBe('acknowledged')
    }))

  it('resumes a frozen write after its only peer has rebooted without a coordinator', () =>
    withWriter(layout, async (scenario) => {
      const { complete, faults, wait } = scenario
      const startCoordinator = faults.stopCoordinator()
      const [powerOn] = peers.map(faults.powerOff)
      const write = startWrite(scenario)
      await expectNoWrites(scenario, OFFLINE_MS)

      // The frozen write blocks the bitmap exchange of DRBD 9, so only a grant ends this.
      powerOn!()
      await wait(OFFLINE_MS)
      startCoordinator()
      await expectWrites(scenario)
      expect(await complete(write)).toBe('acknowledged')
      await expectRepaired(scenario)
    }))

  it.each(['powerOff', 'isolate'] as const)('replaces the writer after %s', (fault) =>
    withWriter(layout, async (scenario) => {
      scenario.faults[fault]('n1')

      if (layout.drbd === 8) {
        await tryTakeOver(scenario, 'n2')
        await expectNoWrites(scenario, OFFLINE_MS)
      }

      await fenceOnDrbd8(scenario)
      await tryTakeOver(scenario, 'n2')
      await expectWrites(scenario)
      expect(kernelOf(scenario, 'n2')?.role).toBe('Primary')

      await expectRepaired(scenario)
      await expectWrites(scenario)
    }),
  )

  it('undoes an unacknowledged write if its writer returns before the new one has written', () =>
    withWriter(layout, async (scenario) => {
      const { complete, faults, mounts, until, wait } = scenario
      mounts.remove('v')
      await wait(1_000)

      // The write reaches the writer's own disk, and no other.
      for (const peer of peers) scenario.world.replication.dropPackets('n1', peer)
      const write = startWrite(scenario)
      faults.isolate('n1')

      await fenceOnDrbd8(scenario)
      await tryTakeOver(scenario, 'n2')
      mounts.remove('v')
      await until(() => kernelOf(scenario, 'n2')?.role === 'Primary')
      await wait(2_000)

      await expectRepaired(scenario)
      expect(await complete(write)).toBe('failed')
    }))

  it('keeps writing during a resize and a verify', () =>
    withWriter(layout, async (scenario) => {
      await scenario.run('ResizeVolume', { name: 'v', sizeBytes: 8 * GIB })
      await expectWrites(scenario)
      await expectRepaired(scenario)
      expect(volumeOf(scenario).status.actualSizeBytes).toBe(8 * GIB)

      await scenario.run('VerifyVolume', { volume: 'v' })
      await expectWrites(scenario)
      await expectRepaired(scenario)
      expect(volumeOf(scenario).status.verification?.outOfSyncBytes).toBe(0)
    }))

  it('writes to a clone as soon as it can be attached', () =>
    withWriter({ ...layout, supportsReflink: true }, async (scenario) => {
      const { attempt, run, wait, world } = scenario
      const clone = { name: 'clone', snapshotUid: world.rng.uuid(), sizeBytes: 0, labels: {} }
      await run('CloneVolume', { volume: 'v', ...clone })

      const hasWritten = () => [...world.journal.histories].some(({ volume }) => volume === 'clone')
      for (let elapsedMs = 0; elapsedMs < 60_000 && !hasWritten(); elapsedMs += 200) {
        await attempt('AttachVolume', { ...ATTACH, volume: 'clone', node: 'n1' })
        await wait(200)
      }

      expect(hasWritten()).toBe(true)
      await expectRepaired(scenario)
    }))
})

it('lets no stale replica take over with the help of a resyncing one', () =>
  withWriter({ replicas: 3 }, async (scenario) => {
    const { faults, run, until } = scenario
    await run('UpdateResync', { volume: 'v', paused: true, priority: undefined })
    const reconnect = faults.cutReplication('n2')
    await expectWrites(scenario)
    reconnect()
    await until(() => kernelOf(scenario, 'n2')?.disk === 'Inconsistent')

    const reconnectThird = all([faults.cutLink('n1', 'n3'), faults.cutLink('n2', 'n3')])
    await expectWrites(scenario)
    expect(soleCopiesOf(scenario)).toEqual(['n1'])

    faults.powerOff('n1')
    reconnectThird()
    await run('UpdateResync', { volume: 'v', paused: false, priority: undefined })
    await tryTakeOver(scenario, 'n3')
    await expectNoWrites(scenario, 2 * OFFLINE_MS)
    await expectRepaired(scenario)
  }))

describe('a writer that boots without its peers', () => {
  it('starts its VM in place, if the only peer is online but cut off', () =>
    runScenario({}, async (scenario) => {
      const { createVm, faults, guestsOf, isWriting, until } = scenario
      const writer = await createVm('web', 2, ['n1', 'n2'])
      const boot = faults.powerOff(writer)
      faults.cutLink('n1', 'n2')
      await scenario.wait(1_000)
      boot()

      expect(await until(() => isWriting('web'))).toBeLessThan(30_000)
      expect(guestsOf('web')).toEqual([writer])
    }))

  it('waits for one of two peers, which may have written without its disk', () =>
    withWriter({ replicas: 3 }, async (scenario) => {
      const { faults, wait } = scenario
      const [bootWriter, bootPeer] = NODES.map((node) => faults.powerOff(node))
      await wait(OFFLINE_MS)
      bootWriter!()
      await expectNoWrites(scenario, 90_000)
      expect(JSON.stringify(volumeOf(scenario).status.conditions)).toMatch(/bring n[23] back/)

      bootPeer!()
      await untilWritten(scenario)
    }))
})
