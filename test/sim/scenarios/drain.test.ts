/** A drain meets other work on the volumes that it has to move. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

it("a drain waits for the move of a volume's tiebreaker, and then moves the replica", () =>
  runScenario({ nodes: 5 }, async ({ createVolume, run, state, until }) => {
    const status = () => state().volumes.get('v')!.status
    await createVolume('v', { replicas: 2 })

    const [drained = '', , tiebreaker = ''] = status().replicas.map(({ node }) => node)
    await run('MoveReplica', { volume: 'v', fromNode: tiebreaker, toNode: '', toPool: '' })
    await run('DrainNode', { node: drained, concurrency: 0 })
    expect(status().move?.fromNode).toBe(tiebreaker)

    await until(() => state().runningOperations().length === 0)
    expect(status().replicas.map(({ node }) => node)).not.toContain(drained)
    expect(status().replicas.filter(({ role }) => role === 'Diskful')).toHaveLength(2)
  }))
