/** Agents of 0.4.0 neither store nor repeat epochs. They must keep working during an upgrade. */
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'

const NODES = ['n1', 'n2', 'n3', 'n4']

/** The message as a release without the field would read or write it. */
function withoutEpochs<T>(value: T): T {
  if (Array.isArray(value)) return value.map(withoutEpochs) as T
  if (value?.constructor !== Object) return value

  const known = Object.entries(value).filter(([key]) => key !== 'epoch')
  return Object.fromEntries(known.map(([key, one]) => [key, withoutEpochs(one)])) as T
}

/** Restarts the agents as old ones, and returns the function that upgrades them. */
function downgradeAgents(
  { faults, world: { network } }: Scenario,
  nodes: readonly string[],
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
        send: (message) => link.send(withoutEpochs(message)),
        async *[Symbol.asyncIterator]() {
          for await (const message of link) yield withoutEpochs(message)
        },
      }
    },
  }))

  return () => restartWith(transport)
}

it.each([[NODES], [['n1', 'n2']], [['n3', 'n4']]])(
  'migrates, fails over and heals with old agents on %j, and after their upgrade',
  (old) =>
    runScenario({ nodes: NODES.length }, async (scenario) => {
      const { createVm, faults, guestsOf, isWriting, run, state, until, wait } = scenario
      const replicas = () => state().volumes.get('web-root')!.status.replicas
      const nodesWithoutEpoch = (): string[] =>
        replicas().flatMap(({ node, reportedEpoch }) => (reportedEpoch === undefined ? node : []))

      async function migrateAndLoseNode(): Promise<void> {
        const [source] = guestsOf('web')
        await run('MoveVirtualMachine', { name: 'web', toNode: '' })
        await until(() => state().runningOperations().length === 0)
        await wait(5_000)

        const target = guestsOf('web')[0]!
        expect(target).not.toBe(source)

        const powerOn = faults.powerOff(target)
        await until(() => isWriting('web') && replicas().some(({ phase }) => phase === 'Deleting'))
        powerOn()
        await until(() => replicas().every(({ phase }) => phase === 'Ready'))
      }

      const upgrade = downgradeAgents(scenario, old)
      await wait(5_000)
      await createVm('web', 3)
      await migrateAndLoseNode()
      expect(nodesWithoutEpoch()).not.toEqual([])

      upgrade()
      await until(() => nodesWithoutEpoch().length === 0)
      await migrateAndLoseNode()
    }),
)
