/** Sequences of faults that the rule in docs/explanation/replica-safety.md has to withstand. */
import type { VolumeStatus } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'

const ATTACH = { volume: 'v', sharedMs: 0, force: false }
const MOVE = { volume: 'v', toPool: '' }

function statusOf({ state }: Scenario, volume: string = 'v'): VolumeStatus {
  return state().volumes.get(volume)!.status
}

function dataNodes(scenario: Scenario, volume?: string): string[] {
  return statusOf(scenario, volume)
    .replicas.filter(({ phase, role }) => role === 'Diskful' && phase !== 'Deleting')
    .map(({ node }) => node)
    .sort()
}

function isPrimary({ host }: Scenario, node: string): boolean {
  return host(node).replicated.list()[0]?.role === 'Primary'
}

async function untilWritten({ until, world }: Scenario): Promise<void> {
  const { count } = world.journal
  await until(() => world.journal.count > count + 1)
}

/** The nodes of two data replicas and of their tiebreaker, if there is a third node. */
type Pair = readonly [a: string, b: string, c: string]

/** Creates a volume that healing leaves alone. */
async function createPair(scenario: Scenario): Promise<Pair> {
  await scenario.run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })
  await scenario.createVolume('v', { replicas: 2 })

  // By then, the agents have acknowledged their desired state.
  await scenario.wait(1_000)

  const [a, b, c] = statusOf(scenario).replicas.map(({ node }) => node)
  return [a!, b!, c!]
}

describe.each([8, 9] as const)('DRBD %i without quorum', (drbd) => {
  it('assumes that a node may still write to a detached volume until the node acknowledges the detach', () =>
    runScenario({ nodes: 2, drbd }, async (scenario) => {
      const { attempt, faults, run, until, wait } = scenario
      const [a, b] = await createPair(scenario)

      // The coordinator never hears of the promotion.
      faults.cutControlOneWay(a, 'mute')
      await run('AttachVolume', { ...ATTACH, node: a })
      await until(() => isPrimary(scenario, a))
      faults.isolate(a)
      await run('DetachVolume', { volume: 'v', node: a })

      expect((await attempt('AttachVolume', { ...ATTACH, node: b }))?.reason).toBe('in-use')
      await wait(30_000)

      const refusal = await attempt('AttachVolume', { ...ATTACH, node: b })
      expect(refusal?.message).toContain('may still write')

      faults.repair()
      await until(() => !statusOf(scenario).writers && statusOf(scenario).phase === 'Ready')
      await wait(1_000)
      await run('AttachVolume', { ...ATTACH, node: b })
      await untilWritten(scenario)
    }))
})

describe('a primary that has written alone and is cut off from replication', () => {
  /** Returns the function that powers the stale replica's node on. */
  async function writeAlone(scenario: Scenario, [a, b]: Pair): Promise<() => void> {
    const { faults, run, wait } = scenario
    await run('AttachVolume', { ...ATTACH, node: a })
    await untilWritten(scenario)

    const powerOn = faults.powerOff(b)
    await wait(10_000)
    await untilWritten(scenario)
    faults.cutReplication(a)
    return powerOn
  }

  it('cannot have its replica moved, because the new replica would give the stale one quorum', () =>
    runScenario({}, async (scenario) => {
      const [a, b, c] = await createPair(scenario)
      const powerOn = await writeAlone(scenario, [a, b, c])
      powerOn()
      await scenario.wait(10_000)

      const refusal = await scenario.attempt('MoveReplica', {
        ...MOVE,
        fromNode: a,
        toNode: c,
      })

      expect(refusal?.message).toContain(
        `${a} may have writes that ${b} lacks; restore the replication link`,
      )
    }))

  it('keeps its replica and blocks attaches elsewhere, even after a new replica gives the stale peer quorum', () =>
    runScenario({}, async (scenario) => {
      const { attempt, faults, host, run, until, wait } = scenario
      const [a, b, c] = await createPair(scenario)
      const powerOn = await writeAlone(scenario, [a, b, c])
      await run('MoveReplica', { ...MOVE, fromNode: b, toNode: c })
      powerOn()
      await until(() => host(c).replicated.list()[0]?.disk === 'UpToDate')

      await run('DetachVolume', { volume: 'v', node: a })
      await wait(3_000)
      faults.powerOff(a)
      await wait(20_000)

      expect(host(c).replicated.list()[0]?.quorum).toBe(true)

      for (const node of [b, c]) {
        expect((await attempt('AttachVolume', { ...ATTACH, node }))?.message).toContain('outdated')
      }

      faults.repair()
      await until(() => !statusOf(scenario).move)
      expect(dataNodes(scenario)).toEqual([a, c].sort())
    }))
})

it('refuses to rebuild from a replica that missed writes while it was isolated during and after a cancelled move', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, until, wait } = scenario
    const [a, b, c] = await createPair(scenario)
    const reconnect = faults.cutReplication(a)
    await run('MoveReplica', { ...MOVE, fromNode: a, toNode: c })
    await run('CancelOperation', { name: statusOf(scenario).move!.operation })
    await until(() =>
      statusOf(scenario).replicas.some((one) => one.role === 'TieBreaker' && one.phase === 'Ready'),
    )

    await run('AttachVolume', { ...ATTACH, node: c })
    await untilWritten(scenario)
    faults.powerOff(b)
    await run('DetachVolume', { volume: 'v', node: c })
    await wait(10_000)
    reconnect()
    await wait(10_000)

    const refusal = await attempt('MoveReplica', { ...MOVE, fromNode: b, toNode: c })
    expect(refusal?.message).toContain(`${b} may have writes that ${a} lacks`)
  }))

it.each([
  { nodes: 3, replicas: 2 },
  { nodes: 4, replicas: 2 },
  { nodes: 4, replicas: 3 },
])(
  'fails over and heals $replicas replicas on $nodes nodes when writer and leader fail together',
  ({ nodes, replicas }) =>
    runScenario({ nodes }, async (scenario) => {
      const { createVm, faults, isWriting, until, wait } = scenario
      const lost = await createVm('web', replicas)

      const restartCoordinator = faults.stopCoordinator()
      faults.powerOff(lost)
      await wait(5_000)
      restartCoordinator()

      await until(() => isWriting('web') && !dataNodes(scenario, 'web-root').includes(lost))
      expect(dataNodes(scenario, 'web-root')).toHaveLength(replicas)
    }),
)

it.each(['own', 'other'])("starts a VM after a shutdown without its %s replica's node", (which) =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, guestsOf, isWriting, run, until, wait } = scenario
    await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })

    const own = await createVm('web', 2)
    const missing = dataNodes(scenario, 'web-root').find(
      (node) => (node === own) === (which === 'own'),
    )!

    const connectedNodes = ['n1', 'n2', 'n3'].filter((node) => node !== missing)

    await run('ShutDownCluster', { force: false })
    await until(() => !statusOf(scenario, 'web-root').writers)
    for (const node of [missing, ...connectedNodes]) faults.powerOff(node)
    await wait(10_000)
    faults.repair((nodes) => !nodes.includes(missing))
    await wait(10_000)

    await run('StartCluster', { connectedNodes, withoutNodes: [missing] })
    await wait(10_000)
    expect(guestsOf('web')).toEqual([])
    await run('ConfirmNodeOff', { node: missing, why: '' })
    await until(() => isWriting('web'))

    faults.repair()
    await until(() => statusOf(scenario, 'web-root').phase === 'Ready')
  }),
)

it('restarts a VM after a power cut once the node of its other replica is fenced', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, run, until, wait } = scenario
    await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })

    const own = await createVm('web', 2)
    const missing = dataNodes(scenario, 'web-root').find((node) => node !== own)!

    faults.powerOff(missing)

    const powerOn = faults.powerOff(own)
    await wait(10_000)
    powerOn()
    await wait(30_000)
    expect(isWriting('web')).toBe(false)

    await run('ConfirmNodeOff', { node: missing, why: '' })
    await until(() => isWriting('web'))
  }))

it('needs --force to attach the only survivor of three replicas, because the other two could return and form a quorum', () =>
  runScenario({}, async ({ attempt, createVolume, faults, run, wait }) => {
    await createVolume('v', { replicas: 3 })
    for (const node of ['n2', 'n3']) faults.powerOff(node)
    await wait(30_000)
    for (const node of ['n2', 'n3']) await run('ConfirmNodeOff', { node, why: '' })

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: 'n1' })

    expect(refusal?.details.join()).toContain('--force')
  }))

it('after a cluster restore, attaching a possibly stale replica needs --force even though its peer is confirmed off', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, wait, world } = scenario
    const [a, b] = await createPair(scenario)
    await wait(1_000)

    const backup = world.disk.clone()

    const powerOn = faults.powerOff(b)
    await run('AttachVolume', { ...ATTACH, node: a })
    await untilWritten(scenario)
    faults.powerOff(a)
    faults.restore(backup)
    powerOn()
    await wait(60_000)
    await run('ConfirmNodeOff', { node: a, why: '' })

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: b })
    expect(refusal?.details.join()).toContain('--force')
  }))

describe('a diskless client on the only free node', () => {
  async function attachClient(scenario: Scenario): Promise<string> {
    await scenario.createVolume('v', { replicas: 3 })
    const node = ['n1', 'n2', 'n3', 'n4'].find((one) => !dataNodes(scenario).includes(one))!
    await scenario.run('AttachVolume', { ...ATTACH, node })
    await untilWritten(scenario)
    return node
  }

  it.each(['add', 'drain', 'healing'])('gets a replica by %s while it writes', (cause) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { faults, host, run, state, until } = scenario
      const client = await attachClient(scenario)
      const other = dataNodes(scenario)[0]!

      if (cause === 'add') await run('AddReplica', { volume: 'v', node: client, pool: '' })
      if (cause === 'drain') await run('DrainNode', { node: other, concurrency: 0 })
      if (cause === 'healing') faults.powerOff(other)

      await until(() => host(client).replicated.list()[0]?.disk === 'UpToDate')
      await until(() => state().runningOperations().length === 0)
      await untilWritten(scenario)

      await run('DetachVolume', { volume: 'v', node: client })
      expect(dataNodes(scenario)).toContain(client)
      expect(dataNodes(scenario).includes(other)).toBe(cause === 'add')
    }),
  )

  it('becomes the tiebreaker', () =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const client = await attachClient(scenario)
      await scenario.run('RemoveReplica', { volume: 'v', node: dataNodes(scenario)[0]! })
      await untilWritten(scenario)

      expect(statusOf(scenario).replicas.at(-1)).toMatchObject({ node: client, role: 'TieBreaker' })
    }))
})

it("refuses to remove a replica if the other replica's node has just died and is not yet marked Offline", () =>
  runScenario({}, async (scenario) => {
    const [a, b] = await createPair(scenario)
    await scenario.run('AttachVolume', { ...ATTACH, node: a })
    await untilWritten(scenario)
    scenario.faults.destroy(a)
    await scenario.wait(1_000)

    const refusal = await scenario.attempt('RemoveReplica', { volume: 'v', node: b })

    expect(refusal?.message).toContain(`${a} may have just failed`)
  }))

it('refuses to add a replica on a tiebreaker node that still has old replica data from before a cluster restore', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, wait, world } = scenario
    const [a, , c] = await createPair(scenario)
    const add = { volume: 'v', node: c, pool: '' }
    const backup = world.disk.clone()

    await run('AddReplica', add)
    await wait(5_000)
    faults.restore(backup)
    await wait(10_000)
    await run('AttachVolume', { ...ATTACH, node: a })
    await untilWritten(scenario)

    expect((await attempt('AddReplica', add))?.message).toContain(
      `pool ${c}/local has a foreign copy`,
    )
  }))

it('refuses to attach a diskless client while both replicas are unreachable and one of them is stale', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, wait } = scenario
    const [a, b, c] = await createPair(scenario)
    await run('RemoveReplica', { volume: 'v', node: c })
    await wait(3_000)
    faults.powerOff(b)
    await run('AttachVolume', { ...ATTACH, node: a })
    await untilWritten(scenario)
    await run('DetachVolume', { volume: 'v', node: a })
    await wait(3_000)
    faults.isolate(a)
    await wait(10_000)

    expect((await attempt('AttachVolume', { ...ATTACH, node: c }))?.reason).toBe(
      'breaks-redundancy',
    )
  }))

it("a replica move does not delete the isolated primary's replica if that node reconnected during a coordinator outage", () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVolume, faults, run, state, until, wait } = scenario
    await createVolume('v', { replicas: 2 })

    const writer = dataNodes(scenario)[0]!
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)

    const reconnect = faults.isolate(writer)
    await until(() => state().nodes.get(writer)!.status.phase === 'Offline')
    await run('MoveReplica', { ...MOVE, fromNode: writer, toNode: '' })
    await wait(5_000)

    const restart = faults.stopCoordinator()
    reconnect()
    await wait(20_000)
    restart()
    await wait(20_000)

    expect(dataNodes(scenario)).toContain(writer)
    await untilWritten(scenario)
  }))

it('refuses to migrate a volume to three replicas on DRBD 8.4', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const [a] = await createPair(scenario)
    await scenario.run('RemoveReplica', { volume: 'v', node: a })
    await scenario.wait(3_000)

    const refusal = await scenario.attempt('MigrateVolume', { volume: 'v', replicas: 3 })

    expect(refusal?.message).toContain('cannot have 3 replicas')
  }))

it.each(['reporting', 'silent'])(
  'refuses to remove the tiebreaker while a rebooted diskless writer reaches only a %s stale replica',
  (kind) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { attempt, faults, run, wait } = scenario
      const members = await createPair(scenario)
      const [a, b, c] = members
      const client = ['n1', 'n2', 'n3', 'n4'].find((node) => !members.includes(node))!
      await run('AttachVolume', { ...ATTACH, node: client })
      await untilWritten(scenario)
      if (kind === 'silent') faults.cutControl(b)

      const powerOn = faults.powerOff(b)
      await untilWritten(scenario)

      faults.isolate(a)
      faults.powerOff(client)()
      powerOn()
      await wait(1_000)

      const refusal = await attempt('RemoveReplica', { volume: 'v', node: c })
      expect(refusal?.message).toContain(`${a} may have`)
    }),
)
