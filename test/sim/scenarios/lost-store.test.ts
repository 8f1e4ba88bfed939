import { expect, it } from 'vitest'
import { loseStore } from '../recovery.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import { ATTACH, expectNoWrites, postponeHealing, statusOf, untilWritten } from './steps.ts'

/** Returns once a coordinator serves the recovered state. */
async function recover({ complete, until, world }: Scenario, lost: ReturnType<typeof loseStore>) {
  const summary = await complete(lost.recover())
  await until(() => world.state())
  return summary
}

function guestOf({ guestsOf, host }: Scenario, vm: string): unknown {
  return [...host(guestsOf(vm)[0]!).vms.guests.values()].find(({ name }) => name === vm)
}

it('continues a move after the store was lost, while the guest runs on', () =>
  runScenario({}, async (scenario) => {
    const { createVm, createVolume, isWriting, run, state, until, wait } = scenario
    await createVm('web', 2)
    await createVolume('data', { replicas: 2, nodes: ['n1', 'n2'], sizeBytes: 2 ** 35 })
    await run('MoveReplica', { volume: 'data', fromNode: 'n1', toNode: 'n3', toPool: '' })
    await wait(500)
    const guest = guestOf(scenario, 'web')

    const lost = loseStore(scenario)
    await wait(10_000)
    expect((await recover(scenario, lost)).waitingVolumes).toEqual([])
    expect(state().runningOperations()).toMatchObject([{ kind: 'VolumeMove' }])

    await until(() => state().volumes.get('data')!.status.replicas.length === 2)
    expect(state().volumes.get('data')!.status.replicas).toMatchObject([
      { node: 'n2', phase: 'Ready' },
      { node: 'n3', phase: 'Ready' },
    ])
    expect(guestOf(scenario, 'web')).toBe(guest)
    expect(isWriting('web')).toBe(true)
  }))

it('keeps the archives while a coordinator runs on a snapshot, and then recovers a later VM', () =>
  runScenario({}, async (scenario) => {
    const { createVm, isWriting, state, wait, world } = scenario
    const snapshot = world.disk.clone()
    await createVm('web', 2)
    await wait(1_000)
    const guest = guestOf(scenario, 'web')
    const logs = world.hosts.map(({ archive }) => archive.read())

    const lost = loseStore(scenario)
    lost.rollBack(snapshot)
    await wait(120_000)
    expect(world.hosts.map(({ archive }) => archive.read())).toEqual(logs)

    await recover(scenario, lost)
    await wait(30_000)
    expect(state().virtualMachines.get('web')?.status.phase).toBe('Running')
    expect(guestOf(scenario, 'web')).toBe(guest)
    expect(isWriting('web')).toBe(true)
  }))

it.each([
  ['its own VM', 2, true],
  ['its own VM of three replicas', 3, true],
  ['the VM of its peer', 2, false],
])('waits for a missing keeper that has written alone to %s', (_, replicas, isOwn) =>
  runScenario({}, async (scenario) => {
    const { attempt, createVm, faults, guestsOf, isWriting, run, state, until, wait } = scenario
    const first = await createVm('web', replicas)
    const members = state()
      .volumes.get('web-root')!
      .status.replicas.map(({ node }) => node)

    const alone = isOwn ? first : members.find((node) => node !== first)!
    await wait(5_000)

    // The coordinator runs on that node's server, which is cut off from the others.
    const others = ['n1', 'n2', 'n3'].filter((node) => node !== alone)
    const reconnects = others.map((node) => faults.cutControl(node))
    faults.cutReplication(alone)
    await wait(20_000)
    await until(() => isWriting('web') && guestsOf('web').includes(alone))

    const lost = loseStore(scenario)
    faults.destroy(alone)
    for (const reconnect of reconnects) reconnect()
    expect((await recover(scenario, lost)).waitingVolumes).toEqual(['web-root'])

    await wait(200_000)
    expect(isWriting('web')).toBe(false)
    expect(await attempt('LoseNode', { node: alone, acceptDataLoss: false })).toBeDefined()

    await run('ConfirmNodeOff', { node: alone, why: 'it has burnt' })
    await run('LoseNode', { node: alone, acceptDataLoss: true })
    await until(() => isWriting('web'))
  }),
)

it('lets a VM of three replicas write on without a missing keeper that was not its node', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, wait } = scenario
    const node = await createVm('web', 3)
    await wait(5_000)

    const lost = loseStore(scenario)
    faults.destroy(node === 'n1' ? 'n2' : 'n1')
    expect((await recover(scenario, lost)).waitingVolumes).toEqual([])

    await wait(60_000)
    expect(isWriting('web')).toBe(true)
  }))

/** Destroys nodes with the store. The volume must then wait for consent before n1 writes to it. */
async function expectWaitAfterLosing(scenario: Scenario, destroyed: readonly string[]) {
  const { attempt, faults, run, wait } = scenario
  const lost = loseStore(scenario)
  for (const node of destroyed) faults.destroy(node)
  faults.repair((nodes) => nodes.length > 0)
  await recover(scenario, lost)
  await wait(30_000)

  const [node = ''] = destroyed
  await run('ConfirmNodeOff', { node, why: 'it has burnt' })
  await attempt('DetachVolume', { volume: 'v', node })
  await attempt('AttachVolume', { ...ATTACH, node: 'n1' })
  await expectNoWrites(scenario, 90_000)
  expect(await attempt('LoseNode', { node, acceptDataLoss: false })).toBeDefined()

  await run('LoseNode', { node, acceptDataLoss: true })
  await wait(10_000)
  await attempt('AttachVolume', { ...ATTACH, node: 'n1' })
  await untilWritten(scenario)
}

it('waits for a missing keeper that has taken over three replicas while DRBD was connected', () =>
  runScenario({}, async (scenario) => {
    const { createVolume, faults, run, wait } = scenario
    await postponeHealing(scenario)
    await createVolume('v', { replicas: 3 })
    await wait(5_000)

    faults.cutControl('n1')
    faults.cutControl('n2')
    await wait(20_000)
    await run('AttachVolume', { ...ATTACH, node: 'n3' })
    await untilWritten(scenario)

    faults.cutReplication('n3')
    await wait(20_000)
    await untilWritten(scenario)
    await expectWaitAfterLosing(scenario, ['n3'])
  }))

/** Attaches "v" to the one node of six that keeps no archive, and returns that node. */
async function attachOutsideKeepers(scenario: Scenario, peers: readonly string[]): Promise<string> {
  const { createVolume, run, wait, world } = scenario
  await postponeHealing(scenario)
  await wait(20_000)

  const writer = world.hosts.find(({ archive }) => !archive.read())!.name
  await createVolume('v', { replicas: peers.length + 1, nodes: [...peers, writer] })
  await run('AttachVolume', { ...ATTACH, node: writer })
  await wait(5_000)
  return writer
}

it.each([
  ['only a missing keeper', ['n2']],
  ['no keeper', []],
])('waits for a node without an archive whose grant %s had', (_, reached: string[]) =>
  runScenario({ nodes: 6 }, async (scenario) => {
    const { faults, wait, world } = scenario
    const writer = await attachOutsideKeepers(scenario, ['n1'])

    for (const { name } of world.hosts) {
      if (name !== writer && !reached.includes(name)) faults.cutControl(name)
    }

    faults.cutReplication(writer)
    await wait(20_000)
    await untilWritten(scenario)
    await expectWaitAfterLosing(scenario, [writer, ...reached])
  }),
)

it.each([
  ['with all nodes', [], 6_000],
  ['without one of its peers', ['n2'], 20_000],
])('continues %s once a writer without an archive has reported', (_, destroyed: string[], ms) =>
  runScenario({ nodes: 6 }, async (scenario) => {
    const { faults, run, wait } = scenario
    await attachOutsideKeepers(scenario, ['n1', 'n2'])

    const lost = loseStore(scenario)
    for (const node of destroyed) faults.destroy(node)
    await recover(scenario, lost)
    await wait(ms)

    await postponeHealing(scenario)
    expect(statusOf(scenario).soleCopies).toBeUndefined()
    await untilWritten(scenario)

    for (const node of destroyed) await run('LoseNode', { node, acceptDataLoss: false })
  }),
)

it('asks for consent to lose a missing keeper whose new replica had never reported', () =>
  runScenario({}, async (scenario) => {
    const { createVolume, faults, run, wait } = scenario
    await postponeHealing(scenario)
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
    await wait(5_000)

    faults.cutControl('n3')
    await run('MoveReplica', { volume: 'v', fromNode: 'n2', toNode: 'n3', toPool: '' })
    await wait(1_000)
    await expectWaitAfterLosing(scenario, ['n3'])
  }))

it('doubts no volume for a missing keeper that was already marked as lost', () =>
  runScenario({}, async (scenario) => {
    const { createVolume, faults, run, state, wait } = scenario
    await postponeHealing(scenario)
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await untilWritten(scenario)

    const restartAgent = faults.killAgent('n1')
    faults.destroy('n2')
    await wait(20_000)

    // The store is lost before the transaction that removes the node's replicas.
    void scenario.admin.send('LoseNode', { node: 'n2', acceptDataLoss: false })
    await scenario.until(() => state().nodes.get('n2')?.meta.deletionRequestedAt, 1)
    await wait(2)
    expect((await recover(scenario, loseStore(scenario))).waitingVolumes).toEqual([])

    restartAgent()
    await wait(20_000)
    expect(state().nodes.has('n2')).toBe(false)
    await untilWritten(scenario)
  }))

it.each(['no node', 'only a missing keeper'])(
  "keeps a VM's disk if %s knew that its reinstall was cancelled",
  (who) =>
    runScenario({}, async (scenario) => {
      const { createVm, faults, run, state, wait } = scenario
      const home = await createVm('web', 3)
      const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), sha512: '' }
      await run('CreateImage', { name: 'os', labels: {}, spec })
      await wait(12_000)

      const request = { name: 'web', image: 'os', sshKeys: [], keepVolume: false, requestId: '' }
      await run('ReinstallVirtualMachine', request)
      await wait(20)
      const { name } = state().runningOperation('VirtualMachineReinstall', 'vm/web')!.meta

      // The others miss the cancellation. A node that has it then loses its system disk.
      const witness =
        who === 'no node' ? undefined : ['n1', 'n2', 'n3'].find((node) => node !== home)

      for (const node of ['n1', 'n2', 'n3']) if (node !== witness) faults.cutControl(node)
      await run('CancelOperation', { name })
      const lost = loseStore(scenario)
      if (witness) faults.destroy(witness)

      faults.repair((nodes) => nodes.length > 0)
      const { stoppedOperations } = await recover(scenario, lost)

      expect(stoppedOperations).toEqual(['VirtualMachineReinstall of vm/web'])
      expect(state().operations.get(name)).toMatchObject({ phase: 'Failed' })
      await wait(120_000)
      expect(state().virtualMachines.get('web')!.status.disks[0]!.volume).toBe('web-root')
    }),
)
