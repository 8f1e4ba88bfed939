/** Agents of 0.5.0 count votes instead of disks, and do not report what their kernel enforces. */
import {
  type AgentMessage,
  type CoordinatorMessage,
  type DesiredState,
  isLinked,
  type Replica,
  type Volume,
} from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { deriveDesiredState } from '../../../coordinator/src/nodes/dispatch/desired-state.ts'
import { RECORD_SCHEMAS } from '../../../coordinator/src/state/index.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  completeDisks,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  postponeHealing,
  soleCopiesOf,
  untilWritten,
} from './steps.ts'

const NODES = ['n1', 'n2', 'n3']
const VOLUME = 'web-root'
const SCHEMA_OF_0_5_0 = 26

/** The message as a release without these fields would read or write it. */
function withoutNewFields<T>(value: T): T {
  if (Array.isArray(value)) return value.map(withoutNewFields) as T
  if (value?.constructor !== Object) return value

  const known = Object.entries(value).filter(([key]) => key !== 'copies' && key !== 'configured')
  return Object.fromEntries(known.map(([key, one]) => [key, withoutNewFields(one)])) as T
}

interface MessageFilter {
  /** Undefined drops the message. */
  fromAgent(message: AgentMessage): AgentMessage | undefined
  toAgent(message: CoordinatorMessage): CoordinatorMessage
}

/** Restarts the agents behind a filter, and returns the function that restarts them without it. */
function filterAgents(
  { faults, world: { network } }: Scenario,
  nodes: readonly string[],
  { fromAgent, toAgent }: MessageFilter,
): () => void {
  const { transport } = network

  function restartWith(replacement: typeof transport): void {
    network.transport = replacement
    for (const node of nodes) faults.killAgent(node)()
  }

  restartWith((node) => ({
    async connect(signal) {
      const link = await transport(node).connect(signal)
      if (!nodes.includes(node)) return link

      return {
        ...link,
        async send(message) {
          const filtered = fromAgent(message)
          if (filtered) await link.send(filtered)
        },
        async *[Symbol.asyncIterator]() {
          for await (const message of link) yield toAgent(message)
        },
      }
    },
  }))

  return () => restartWith(transport)
}

/** Restarts the agents as old ones, and returns the function that upgrades them. */
async function downgradeAgents(scenario: Scenario, nodes: readonly string[]): Promise<() => void> {
  const filter = { fromAgent: withoutNewFields, toAgent: withoutNewFields }
  const upgrade = filterAgents(scenario, nodes, filter)
  await scenario.wait(5_000)
  return upgrade
}

function untilRestarted({ guestsOf, isWriting, until }: Scenario, home: string): Promise<number> {
  return until(() => isWriting('web') && !guestsOf('web').includes(home))
}

it.each([[NODES], [['n1']], [['n2', 'n3']]])(
  'live-migrates through all nodes with old agents on %j, and fails over after their upgrade',
  (old) =>
    runScenario({}, async (scenario) => {
      const upgrade = await downgradeAgents(scenario, old)
      const home = await scenario.createVm('web', 3)

      for (const node of [...NODES.filter((other) => other !== home), home]) {
        await migrateVm(scenario, node)
        expect(soleCopiesOf(scenario, VOLUME)).toEqual(old.includes(node) ? [node] : [])
      }

      upgrade()
      await expectRepaired(scenario)
      scenario.faults.powerOff(home)
      await untilRestarted(scenario, home)
    }),
)

it.each([2, 3])('waits for a dead writer of %d replicas whose agent is old', (replicas) =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, guestsOf, isWriting, run, state, until, wait } = scenario
    const home = await createVm('web', replicas)
    await downgradeAgents(scenario, [home])

    const powerOn = faults.powerOff(home)
    await wait(15_000)
    await run('ConfirmNodeOff', { node: home, why: '' })
    await wait(60_000)

    const { conditions } = state().virtualMachines.get('web')!.status
    expect(guestsOf('web')).toEqual([])
    expect(JSON.stringify(conditions)).toMatch(new RegExp(`${home} may have writes.*--force`))

    powerOn()
    await until(() => isWriting('web'))
  }),
)

it.each([2, 3])('a writer of %d replicas whose agent is old outlives its peers', (replicas) =>
  runScenario({}, async (scenario) => {
    const home = await scenario.createVm('web', replicas)
    const upgrade = await downgradeAgents(scenario, [home])

    for (const node of NODES.filter((other) => other !== home)) scenario.faults.powerOff(node)
    await untilWritten(scenario)
    expect(completeDisks(scenario, VOLUME)).toEqual([home])

    scenario.faults.repair()
    await scenario.until(() => completeDisks(scenario, VOLUME).length === replicas)
    upgrade()
    await expectRepaired(scenario)
  }),
)

it.each([2, 3])('fails %d replicas over to peers whose agents are old', (replicas) =>
  runScenario({}, async (scenario) => {
    await postponeHealing(scenario)

    const home = await scenario.createVm('web', replicas)
    const upgrade = await downgradeAgents(
      scenario,
      NODES.filter((node) => node !== home),
    )

    expect(soleCopiesOf(scenario, VOLUME)).toEqual([])

    scenario.faults.isolate(home)
    await untilRestarted(scenario, home)

    scenario.faults.repair()
    await scenario.until(() => completeDisks(scenario, VOLUME).length === replicas)
    upgrade()
    await expectRepaired(scenario)
  }),
)

/** The desired state that a coordinator of 0.5.0 sends, in which the pair has a tiebreaker. */
function withTiebreaker({ state }: Scenario, desired: DesiredState, volume: Volume): DesiredState {
  const members = volume.status.replicas.map(({ drbdMinor, drbdNodeId, drbdPort, node, role }) => ({
    node,
    role,
    nodeId: drbdNodeId!,
    minor: drbdMinor!,
    port: drbdPort!,
    address: state().nodes.get(node)!.status.replication!.address,
  }))

  const own = members.find(({ node }) => node === desired.node)!
  const peers = members.filter((member) => member !== own)
  const [template] = deriveDesiredState(state(), members[0]!.node).replicas
  const [replica = { ...template!, poolUid: '', provisioned: false }] = desired.replicas
  const { address, minor: drbdMinor, nodeId: drbdNodeId, port: drbdPort, role } = own
  const primary = role === 'Diskful' && replica.replication!.primary
  const replication = { ...replica.replication!, address, peers, primary }

  return {
    ...desired,
    replicas: [{ ...replica, role, drbdMinor, drbdNodeId, drbdPort, replication }],
  }
}

/** Leaves the kernels, the agents and the stored volume as 0.5.0 does, with no coordinator. */
async function addTiebreaker(scenario: Scenario, node: string): Promise<() => void> {
  const { faults, state, until, world } = scenario
  const stored = state().volumes.get(VOLUME)!
  const { soleCopies: _, ...status } = stored.status
  const { replication: __, ...template } = status.replicas[0]!
  const tiebreaker: Replica = { ...template, node, pool: '', role: 'TieBreaker', drbdNodeId: 2 }
  const volume = { ...stored, status: { ...status, replicas: [...status.replicas, tiebreaker] } }

  const removeFilter = filterAgents(scenario, NODES, {
    fromAgent: (message) => (message.type === 'observed' ? undefined : message),
    toAgent: (message) =>
      message.type === 'desired'
        ? { ...message, desired: withTiebreaker(scenario, message.desired, volume) }
        : message,
  })

  const isConnected = (member: string): boolean =>
    kernelOf(scenario, member)?.peers.filter(isLinked).length === 2

  await until(() => NODES.every(isConnected))

  const startCoordinator = faults.stopCoordinator()
  const key = `volume/${VOLUME}`
  const value = RECORD_SCHEMAS.encode({ kind: 'volume', value: volume }, SCHEMA_OF_0_5_0)
  world.disk.records.set(key, { ...world.disk.records.get(key)!, value })
  removeFilter()
  return startCoordinator
}

it.each(['no fault', 'a peer that is off', 'a tiebreaker that is off'])(
  'converts a pair with a tiebreaker under a writing guest, with %s',
  (fault) =>
    runScenario({}, async (scenario) => {
      const { createVm, faults, host, isWriting, until, wait } = scenario
      await postponeHealing(scenario)

      const home = await createVm('web', 2)
      const [peer = '', tiebreaker = ''] = nodesOf(scenario, VOLUME).filter((node) => node !== home)
      const [guest] = host(home).vms.guests.values()
      const upgradeAgents = await downgradeAgents(scenario, NODES)
      const upgradeCoordinator = await addTiebreaker(scenario, tiebreaker)

      async function expectSteadyWrites(seconds: number): Promise<void> {
        for (let second = 0; second < seconds; second++) {
          await wait(1_000)
          expect(isWriting('web')).toBe(true)
        }
      }

      await expectSteadyWrites(5)
      if (fault === 'a peer that is off') faults.powerOff(peer)
      if (fault === 'a tiebreaker that is off') faults.powerOff(tiebreaker)

      upgradeCoordinator()
      await expectSteadyWrites(30)
      expect(kernelOf(scenario, home)!.peers.map(({ node }) => node)).toEqual([peer])

      upgradeAgents()
      await expectSteadyWrites(10)
      await expectRepaired(scenario)
      expect(kernelOf(scenario, tiebreaker)).toBeUndefined()
      expect([...host(home).vms.guests.values()][0]).toBe(guest)

      faults.powerOff(home)
      await until(() => scenario.guestsOf('web').includes(peer) && isWriting('web'))
    }),
)
