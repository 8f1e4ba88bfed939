/** Sequences of faults that the rule in docs/explanation/replica-safety.md has to withstand. */
import { describe, expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVolume,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  nodesOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

const MOVE = { volume: 'v', toPool: '' }

function dataNodes(scenario: Scenario, volume?: string): string[] {
  return statusOf(scenario, volume)
    .replicas.filter(({ phase, role }) => role === 'Diskful' && phase !== 'Deleting')
    .map(({ node }) => node)
    .sort()
}

function isPrimary({ host }: Scenario, node: string): boolean {
  return host(node).replicated.list()[0]?.role === 'Primary'
}

/** The nodes of two data replicas and a node without one, if there is a third. */
type Pair = readonly [a: string, b: string, c: string]

/** Creates a volume that healing leaves alone, and that allows diskless writers. */
async function createPair(scenario: Scenario): Promise<Pair> {
  await postponeHealing(scenario)
  await createRemoteVolume(scenario, { replicas: 2 })

  // By then, the agents have acknowledged their desired state.
  await scenario.wait(1_000)

  const [a, b, c] = nodesOf(scenario)
  return [a!, b!, c!]
}

describe.each([8, 9] as const)('two nodes with DRBD %i', (drbd) => {
  it('assumes that a node may still write to a detached volume until it acknowledges the detach or is outvoted', () =>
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

      // DRBD 8.4 has no quorum that the node could have lost.
      if (drbd === 8) expect(refusal?.message).toContain('may still write')
      else await until(() => isPrimary(scenario, b))

      faults.repair()
      await until(() => !isPrimary(scenario, a) && statusOf(scenario).phase === 'Ready')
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

  it('keeps its replica during a move whose target can only sync from the stale one', () =>
    runScenario({}, async (scenario) => {
      const [a, b, c] = await createPair(scenario)
      const powerOn = await writeAlone(scenario, [a, b, c])
      powerOn()
      await scenario.wait(10_000)

      await scenario.run('MoveReplica', { ...MOVE, fromNode: a, toNode: c })
      await scenario.run('DetachVolume', { volume: 'v', node: a })
      await scenario.wait(60_000)
      expect(completeDisks(scenario)).toEqual([a])

      await expectRepaired(scenario)
      expect(completeDisks(scenario)).toEqual([b, c].sort())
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

it('refuses to rebuild from a replica that missed the writes of a diskless client after a cancelled move', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, until, wait } = scenario
    const [a, b, c] = await createPair(scenario)
    await run('MoveReplica', { ...MOVE, fromNode: a, toNode: c })
    await run('CancelOperation', { name: statusOf(scenario).move!.operation })
    await until(() => statusOf(scenario).replicas.length === 2)

    await run('AttachVolume', { ...ATTACH, node: c })
    await untilWritten(scenario)

    const reconnect = faults.cutReplication(a)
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

    // The VM is still placed on its own node, which could start it.
    if (which === 'own') {
      expect(guestsOf('web')).toEqual([])
      await run('ConfirmNodeOff', { node: missing, why: '' })
    }

    await until(() => isWriting('web'))

    faults.repair()
    await until(() => statusOf(scenario, 'web-root').phase === 'Ready')
  }),
)

it('restarts a VM as the sole copy if only its own node returns from a power cut', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, run, until, wait } = scenario
    await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })

    const own = await createVm('web', 2)
    const missing = dataNodes(scenario, 'web-root').find((node) => node !== own)!

    faults.powerOff(missing)

    const powerOn = faults.powerOff(own)
    await wait(10_000)
    powerOn()
    await until(() => isWriting('web'))
    expect(completeDisks(scenario, 'web-root')).toEqual([own])
    await expectRepaired(scenario)
  }))

it('needs --force to attach the only survivor of three replicas, because the other two may have writes that it lacks', () =>
  runScenario({}, async ({ attempt, createVolume, faults, run, wait }) => {
    await createVolume('v', { replicas: 3 })
    for (const node of ['n2', 'n3']) faults.powerOff(node)
    await wait(30_000)
    for (const node of ['n2', 'n3']) await run('ConfirmNodeOff', { node, why: '' })

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: 'n1' })

    expect(refusal?.details.join()).toContain('--force')
  }))

describe('a diskless client on the only free node', () => {
  async function attachClient(scenario: Scenario): Promise<string> {
    const node = (await createRemoteVolume(scenario, { replicas: 3 })).at(-1)!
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

  it('keeps writing while a replica is removed', () =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const client = await attachClient(scenario)
      await scenario.run('RemoveReplica', { volume: 'v', node: dataNodes(scenario)[0]! })
      await untilWritten(scenario)

      await expectRepaired(scenario)
      expect(completeDisks(scenario)).toHaveLength(2)
      expect(kernelOf(scenario, client)).toMatchObject({ role: 'Primary', disk: 'Diskless' })
    }))
})

it('promotes no diskless client while both replicas are unreachable, nor when the stale one returns', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, wait } = scenario
    const [a, b, c] = await createPair(scenario)
    const powerOn = faults.powerOff(b)
    await run('AttachVolume', { ...ATTACH, node: a })
    await untilWritten(scenario)
    await run('DetachVolume', { volume: 'v', node: a })
    await wait(3_000)
    faults.isolate(a)
    await wait(10_000)

    await attempt('AttachVolume', { ...ATTACH, node: c })
    powerOn()
    await expectNoWrites(scenario, 90_000)

    await expectRepaired(scenario)
    await run('AttachVolume', { ...ATTACH, node: c })
    await untilWritten(scenario)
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
  'refuses to remove the current replica while a rebooted diskless writer reaches only a %s stale replica',
  (kind) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { attempt, faults, run, wait } = scenario
      const [a, b, client] = await createPair(scenario)
      await run('AttachVolume', { ...ATTACH, node: client })
      await untilWritten(scenario)
      if (kind === 'silent') faults.cutControl(b)

      const powerOn = faults.powerOff(b)
      await untilWritten(scenario)

      faults.isolate(a)
      faults.powerOff(client)()
      powerOn()
      await wait(1_000)

      const refusal = await attempt('RemoveReplica', { volume: 'v', node: a })
      expect(refusal?.reason).toBe('breaks-redundancy')
      await expectNoWrites(scenario, 90_000)
      await expectRepaired(scenario)
    }),
)
