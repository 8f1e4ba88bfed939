/** A restored cluster state must not start a second writer beside one that it does not know. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVm,
  createRemoteVolume,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  postponeHealing,
  untilWritten,
} from './steps.ts'

it.each([
  { hasMoved: false, problem: 'has not reported since the restore' },
  { hasMoved: true, problem: 'got a replica after the restored backup' },
])(
  'after a cluster restore, does not promote the recorded primary while another node $problem',
  ({ hasMoved, problem }) =>
    runScenario({ drbd: 8 }, async (scenario) => {
      const { attempt, createVolume, faults, host, run, state, until, wait, world } = scenario
      const status = () => state().volumes.get('v')!.status
      await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })
      await createVolume('v', { replicas: 2 })

      const [earlier = '', peer = ''] = status().replicas.map(({ node }) => node)
      await run('AttachVolume', { ...ATTACH, node: earlier })
      await wait(3_000)

      const backup = world.disk.clone()

      if (hasMoved) {
        await run('MoveReplica', { volume: 'v', fromNode: peer, toNode: '', toPool: '' })
      }

      await until(() => !status().move)
      await run('DetachVolume', { volume: 'v', node: earlier })
      await wait(3_000)

      const later = status().replicas.at(-1)!.node
      await run('AttachVolume', { ...ATTACH, node: later })
      await wait(3_000)

      faults.isolate(later)
      faults.restore(backup)
      await wait(60_000)

      expect(host(earlier).replicated.list()[0]?.role).toBe('Secondary')
      expect((await attempt('AttachVolume', { ...ATTACH, node: earlier }))?.message).toContain(
        problem,
      )

      faults.powerOff(later)
      await run('AttachVolume', { ...ATTACH, node: earlier, force: true })
      expect(status().conditions.map(({ type }) => type)).not.toContain(`UnrecordedWriter.${later}`)
    }),
)

it('does not promote a returning writer whose replica was rebuilt and used elsewhere', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVolume, faults, run, state, until, wait, world } = scenario
    const status = () => state().volumes.get('v')!.status
    await createVolume('v', { replicas: 2 })

    const earlier = status().replicas[0]!.node
    await run('AttachVolume', { ...ATTACH, node: earlier })
    await wait(3_000)

    const backup = world.disk.clone()

    const powerOn = faults.powerOff(earlier)
    await until(() => status().replicas[0]!.phase === 'Deleting')
    await wait(3_000)
    await run('AttachVolume', { ...ATTACH, node: status().replicas.at(-1)!.node })
    await wait(3_000)

    faults.restore(backup)
    await wait(20_000)
    powerOn()
    await wait(20_000)

    expect(status().attachments).toBeUndefined()
  }))

it("after a cluster restore, attaches a volume while the deletion of its former primary's replica is on hold", () =>
  runScenario({ nodes: 4 }, async ({ createVolume, faults, run, state, until, wait, world }) => {
    const replicas = () => state().volumes.get('v')!.status.replicas
    await createVolume('v', { replicas: 3 })
    await run('AttachVolume', { ...ATTACH, node: replicas()[0]!.node })
    await wait(3_000)

    const powerOn = faults.powerOff(replicas()[0]!.node)
    await until(() => replicas()[0]!.phase === 'Deleting')
    await wait(3_000)

    faults.restore(world.disk.clone())
    powerOn()
    await wait(20_000)

    expect(replicas()[0]!.phase).toBe('Deleting')
    await run('AttachVolume', { ...ATTACH, node: replicas()[1]!.node })
  }))

it('after a cluster restore, attaches a volume whose replaced primary returns without a reboot', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVolume, faults, host, run, state, until, wait, world } = scenario
    const replicas = () => state().volumes.get('v')!.status.replicas
    await createVolume('v', { replicas: 3 })

    const [replaced = '', other = ''] = replicas().map(({ node }) => node)
    await run('AttachVolume', { ...ATTACH, node: replaced })
    await wait(3_000)

    const reconnect = faults.isolate(replaced)
    await until(() => replicas()[0]!.phase === 'Deleting')
    await wait(3_000)

    faults.restore(world.disk.clone())
    reconnect()
    await wait(20_000)

    // The deletion is held, so nothing demotes it. But it has no quorum, and cannot regain it.
    await run('AttachVolume', { ...ATTACH, node: other })
    await wait(20_000)
    expect(host(replaced).replicated.list()).toMatchObject([{ role: 'Primary', quorum: false }])
    expect(host(other).replicated.list()).toMatchObject([{ role: 'Primary', quorum: true }])
  }))

it('after a cluster restore, refuses an attach beside a primary whose restored replica is being deleted', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { attempt, createVolume, faults, run, state, until, wait, world } = scenario
    const replicas = () => state().volumes.get('v')!.status.replicas
    await createVolume('v', { replicas: 3 })

    const [writer = '', other = ''] = replicas().map(({ node }) => node)
    await run('MoveReplica', { volume: 'v', fromNode: writer, toNode: '', toPool: '' })
    await until(() => replicas()[0]!.phase === 'Deleting', 1)
    await until(() => !state().volumes.get('v')!.status.retiredNodes, 1)
    await wait(5)

    const backup = world.disk.clone()

    await until(() => replicas().every(({ node }) => node !== writer))
    await run('AddReplica', { volume: 'v', node: writer, pool: '' })
    await wait(10_000)
    await run('AttachVolume', { ...ATTACH, node: writer })
    await wait(3_000)

    faults.restore(backup)
    await wait(20_000)

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: other })
    expect(refusal?.message).toContain(`${writer} got a replica after the restored backup`)

    const forced = { ...ATTACH, node: other, force: true }
    expect((await attempt('AttachVolume', forced))?.details).toEqual([
      expect.stringContaining(`keelson cluster deletions confirm volume/v --node ${writer}`),
    ])
  }))

it('after a cluster restore, does not rebuild from a replica without quorum while its peer has not reported', () =>
  runScenario({ nodes: 4 }, async ({ createVolume, faults, run, state, wait, world }) => {
    const status = () => state().volumes.get('v')!.status
    await createVolume('v', { replicas: 2 })
    await wait(1_000)

    const [stale = '', writer = ''] = status().replicas.map(({ node }) => node)
    const backup = world.disk.clone()

    const powerOn = faults.powerOff(stale)
    await run('AttachVolume', { ...ATTACH, node: writer })
    await wait(5_000)
    faults.isolate(writer)
    faults.restore(backup)
    powerOn()
    await wait(60_000)

    const blocked = status().conditions.find(({ type }) => type === 'Healed')
    expect(blocked?.message).toContain(`${writer} has not reported since the restore`)
  }))

it('after a cluster restore, places no replica on a node that has not yet reported its existing replicas', () =>
  runScenario({ nodes: 4 }, async ({ attempt, createVolume, faults, run, state, wait, world }) => {
    await createVolume('v', { replicas: 3 })

    const holders = state()
      .volumes.get('v')!
      .status.replicas.map(({ node }) => node)

    const spare = world.hosts.find(({ name }) => !holders.includes(name))!.name
    const add = { volume: 'v', node: spare, pool: '' }
    const backup = world.disk.clone()
    await run('AddReplica', add)
    await wait(5_000)

    faults.cutControl(spare)
    faults.restore(backup)
    await wait(8_000)

    expect((await attempt('AddReplica', add))?.message).toContain(`${spare} has not reported`)
  }))

it('restarts a VM whose node stayed unreachable for a long time after a cluster restore', () =>
  runScenario({ nodes: 4 }, async ({ createVm, faults, isWriting, until, wait, world }) => {
    const home = await createVm('web', 3)
    const reconnect = faults.isolate(home)
    faults.restore(world.disk.clone())
    await wait(50_000)

    reconnect()
    await until(() => isWriting('web'))
  }))

it('after a cluster restore, does not mistake a replica that was already being deleted for a new writer', () =>
  runScenario({ nodes: 4 }, async ({ createVolume, faults, run, state, until, wait, world }) => {
    const replicas = () => state().volumes.get('v')!.status.replicas
    await createVolume('v', { replicas: 3 })

    const [retired = '', other = ''] = replicas().map(({ node }) => node)

    // Its bitmap for the move's target is never cleared.
    await run('MoveReplica', { volume: 'v', fromNode: retired, toNode: '', toPool: '' })
    await wait(600)

    const reconnect = faults.isolate(retired)
    await until(() => replicas()[0]!.phase === 'Deleting')
    await wait(2_000)

    faults.restore(world.disk.clone())
    reconnect()
    await wait(20_000)
    await run('AttachVolume', { ...ATTACH, node: other })
  }))

it.each(['reports', 'is silent'])(
  'keeps the writes that reach only a rebuilt replica, from a diskless primary that %s',
  (primary) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { faults, run, state, until, wait, world } = scenario
      const status = () => state().volumes.get('v')!.status
      const [earlier = '', peer = '', ...free] = await createRemoteVolume(scenario, { replicas: 2 })
      await run('AttachVolume', { ...ATTACH, node: earlier })
      await wait(3_000)

      const backup = world.disk.clone()

      const reconnect = faults.isolate(earlier)
      await until(() => status().replicas[0]!.phase === 'Deleting')
      await wait(5_000)

      const rebuilt = status().replicas.findLast(({ role }) => role === 'Diskful')!.node
      const client = free.find((node) => node !== rebuilt)!
      await run('AttachVolume', { ...ATTACH, node: client })
      await wait(3_000)

      // The rebuilt replica is still in sync when it reports to the restored coordinator.
      const [letPrimaryReport] = [client, peer].map(faults.cutControl)
      faults.restore(backup)
      await until(() => world.state()?.table('node').get(rebuilt)?.awaitsReport === undefined)
      await wait(5_000)
      faults.powerOff(peer)
      await wait(5_000)

      if (primary === 'reports') letPrimaryReport!()
      else faults.powerOff(client)

      reconnect()
      await wait(10_000)
      faults.repair((nodes) => nodes.includes(peer))
      await wait(30_000)

      expect(status().conditions.map(({ type }) => type)).toContain(`UnrecordedWriter.${rebuilt}`)
      expect(status().attachments).toBeUndefined()
    }),
)

it('after a cluster restore, restarts a VM that had migrated to a diskless node, which was then long unreachable', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { faults, guestsOf, isWriting, until, wait, world } = scenario
    const [, , toNode = ''] = await createRemoteVm(scenario)
    const backup = world.disk.clone()
    await migrateVm(scenario, toNode)

    const reconnect = faults.isolate(toNode)
    faults.restore(backup)
    await wait(50_000)
    expect(guestsOf('web').filter((node) => node !== toNode)).toEqual([])

    reconnect()
    await until(() => isWriting('web'))
  }))

it("keeps the replica on a VM's unreachable node while deletions are on hold after a cluster restore", () =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { createVm, createVolume, faults, isWriting, run, state, until, wait, world } = scenario
    await run('UpdateSettings', { values: { 'vm.failover-after': 90_000 } })

    const home = await createVm('web', 3)
    const { replicas } = state().volumes.get('web-root')!.status
    const spare = world.hosts.find(({ name }) => replicas.every(({ node }) => node !== name))!.name

    // Deletions are held until this restored operation ends.
    await createVolume('v', { replicas: 1, nodes: [spare] })
    faults.cutControl(spare)
    await run('ResizeVolume', { name: 'v', sizeBytes: 2 ** 31 })
    faults.restore(world.disk.clone())
    await wait(20_000)

    faults.isolate(home)
    await wait(50_000)
    faults.repair()
    await until(() => isWriting('web'))
  }))

it("refuses to create a new volume's replica on a node that has unrelated data under the same name", () =>
  runScenario({}, async ({ admin, complete, createVolume, faults, state, wait, world }) => {
    const backup = world.disk.clone()
    await createVolume('v', { replicas: 3 })
    faults.restore(backup)
    await wait(5_000)

    await complete(admin.createVolume('v', { replicas: 3 }))
    await wait(10_000)
    expect(state().volumes.get('v')!.status.replicas[0]!.message).toMatch('v is still the name of')
  }))

it('after a cluster restore, attaches a volume whose diskless writer rebooted before its detach', () =>
  runScenario({}, async (scenario) => {
    const { faults, host, run, wait, world } = scenario
    const [other = '', , writer = ''] = await createRemoteVolume(scenario, { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)

    const powerOn = faults.powerOff(writer)
    await run('DetachVolume', { volume: 'v', node: writer })
    faults.restore(world.disk.clone())
    await wait(5_000)

    // Its first report shows no DRBD disk state, because the device does not come up at once.
    host(writer).diskFaults = 1
    powerOn()
    await wait(5_000)
    host(writer).diskFaults = 0
    await wait(20_000)

    await run('AttachVolume', { ...ATTACH, node: other })
    await untilWritten(scenario)
    expect(kernelOf(scenario, writer)?.role).not.toBe('Primary')
  }))

it("after a cluster restore, keeps a volume's only copy on a node that has reported, but not yet listed it as foreign", () =>
  runScenario({}, async ({ attempt, createVolume, faults, run, state, until, wait, world }) => {
    const status = () => state().volumes.get('v')!.status
    await createVolume('v', { replicas: 1 })

    const { node: fromNode } = status().replicas[0]!
    const [toNode = '', silent = ''] = ['n1', 'n2', 'n3'].filter((node) => node !== fromNode)
    const move = { volume: 'v', fromNode, toNode, toPool: '' }
    const backup = world.disk.clone()

    await run('MoveReplica', move)
    await until(() => !status().move && status().replicas.length === 1)

    // While one node has yet to report, the others are not sent the restored desired state.
    faults.powerOff(silent)
    faults.restore(backup)
    await wait(6_000)

    expect((await attempt('MoveReplica', move))?.message).toContain(`${toNode} may have a copy`)
  }))

it.each(['target', 'stale replica', 'both'])(
  'after a cluster restore, does not attach a replica that a move has overtaken; booting: %s',
  (booting) =>
    runScenario({ nodes: 5 }, async (scenario) => {
      const { attempt, createVolume, faults, host, run, state, until, wait, world } = scenario
      const status = () => state().volumes.get('v')!.status
      await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })
      await createVolume('v', { replicas: 2 })

      const [fromNode = '', stale = '', toNode = ''] = nodesOf(scenario)
      const backup = world.disk.clone()

      await run('MoveReplica', { volume: 'v', fromNode, toNode, toPool: '' })
      await until(() => !status().move && status().replicas.at(-1)!.phase === 'Ready')
      await wait(30_000)

      // These writes reach only the replica that the backup lacks.
      const startStale = faults.powerOff(stale)
      await wait(10_000)
      await run('AttachVolume', { ...ATTACH, node: toNode })
      await wait(3_000)
      await run('DetachVolume', { volume: 'v', node: toNode })
      await wait(3_000)

      const startTarget = faults.powerOff(toNode)

      const startLate = async (node: string, powerOn: () => void) => {
        // With a failing disk, the node reports before its DRBD device is up.
        host(node).diskFaults = 1
        powerOn()
        await wait(5_000)
        host(node).diskFaults = 0
      }

      if (booting === 'target') startStale()

      await wait(5_000)
      faults.restore(backup)
      await wait(5_000)

      if (booting !== 'target') await startLate(stale, startStale)
      if (booting !== 'stale replica') await startLate(toNode, startTarget)

      await wait(40_000)

      const refusal = await attempt('AttachVolume', { ...ATTACH, node: stale })
      expect(refusal?.message).toMatch(new RegExp(`may be in use.* ${toNode}`))
    }),
)

it('attaches a volume after its fenced and replaced primary has rebooted while deletions are held', () =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { createVolume, faults, host, run, state, until, wait, world } = scenario
    const replicas = () => state().volumes.get('v')!.status.replicas
    await createVolume('v', { replicas: 3, nodes: ['n1', 'n2', 'n3', 'n4'] })

    const [replaced = '', other = ''] = replicas().map(({ node }) => node)
    await run('AttachVolume', { ...ATTACH, node: replaced })

    // Deletions are held until this restored operation ends.
    await createVolume('w', { replicas: 1, nodes: ['n5'] })
    faults.cutControl('n5')
    await run('ResizeVolume', { name: 'w', sizeBytes: 2 ** 31 })
    faults.restore(world.disk.clone())
    await wait(40_000)

    const powerOn = faults.powerOff(replaced)
    await wait(10_000)
    await run('ConfirmNodeOff', { node: replaced, why: 'powered off' })
    await until(() => replicas()[0]!.phase === 'Deleting')
    powerOn()
    await wait(20_000)

    expect(replicas()[0]!.phase).toBe('Deleting')
    await run('AttachVolume', { ...ATTACH, node: other })
    await until(() => host(other).replicated.list()[0]?.role === 'Primary')
  }))

it.each([2, 3])(
  'after a cluster restore, trusts a writer that it finds running, although one of %d replicas is lost',
  (replicas) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { createVolume, faults, run, wait, world } = scenario
      await postponeHealing(scenario)
      await createVolume('v', { replicas })

      const [lost = '', writer = ''] = nodesOf(scenario)
      await run('AttachVolume', { ...ATTACH, node: writer })
      await untilWritten(scenario)

      const backup = world.disk.clone()
      faults.destroy(lost)
      await untilWritten(scenario)
      faults.restore(backup)
      await wait(40_000)
      expect(await untilWritten(scenario)).toBeLessThan(5_000)

      await run('ConfirmNodeOff', { node: lost, why: '' })
      await run('DetachVolume', { volume: 'v', node: writer })
      await wait(3_000)
      await run('AttachVolume', { ...ATTACH, node: writer })
      await untilWritten(scenario)
      await run('LoseNode', { node: lost, acceptDataLoss: false })
    }),
)

it('does not give a restored grant to a frozen primary that has been replaced since', () =>
  runScenario({ nodes: 2 }, async (scenario) => {
    const { createVolume, faults, run, until, wait, world } = scenario
    await createVolume('v', { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await untilWritten(scenario)
    faults.cutReplication('n1')
    await untilWritten(scenario)

    const backup = world.disk.clone()
    await expectRepaired(scenario)

    const reconnect = faults.cutControl('n1')
    faults.cutReplication('n1')
    await wait(15_000)
    await run('AttachVolume', { ...ATTACH, node: 'n2' })
    await untilWritten(scenario)

    faults.powerOff('n2')
    faults.restore(backup)
    reconnect()
    await expectNoWrites(scenario, 120_000)

    faults.repair()
    await until(() => completeDisks(scenario).includes('n2'))
    await expectRepaired(scenario)
  }))
