/** A node loses the disk of its pool, while it runs or when it is reinstalled. */
import { describe, expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import { ATTACH, untilWritten } from './steps.ts'

/** Returns the function that puts the disk back. */
async function reinstallWithoutDisk(scenario: Scenario, node: string): Promise<() => void> {
  const { disk, eraseSystem } = scenario.host(node)
  const pools = [...disk.pools]

  const powerOn = scenario.faults.powerOff(node)
  eraseSystem()
  disk.pools.clear()
  powerOn()

  const { nodeIndex, pools: records } = scenario.state()
  await scenario.until(() =>
    [...nodeIndex.poolsOn(node)].every((id) => records.get(id)?.status.phase === 'Failed'),
  )

  return () => {
    for (const [path, pool] of pools) disk.pools.set(path, pool)
  }
}

function nodesIn({ state }: Scenario, phase: string, volume: string = 'v'): string[] {
  const { replicas } = state().volumes.get(volume)!.status
  return replicas
    .filter((one) => one.role === 'Diskful' && one.phase === phase)
    .map(({ node }) => node)
}

async function untilRebuilt(scenario: Scenario, volume: string = 'v'): Promise<void> {
  await scenario.until(() => {
    const { move, phase } = scenario.state().volumes.get(volume)!.status
    return phase === 'Ready' && !move
  })
}

async function deleteAsLost({ run, state, until }: Scenario, node: string): Promise<void> {
  for (const id of [...state().nodeIndex.poolsOn(node)]) {
    await run('DeletePool', { node, name: state().pools.get(id)!.meta.name, lost: true })
  }

  await until(() => state().nodeIndex.poolsOn(node).size === 0)
}

async function attachOnFirstNode({ createVolume, run, wait }: Scenario): Promise<void> {
  await createVolume('v', { replicas: 2 })
  await run('AttachVolume', { ...ATTACH, node: 'n1' })
  await wait(3_000)
}

/** The agent no longer finds the pool, but its data still exists. */
async function losePoolOfFirstNode(scenario: Scenario): Promise<void> {
  const { pools } = scenario.host('n1').disk
  for (const [path, pool] of [...pools]) {
    pools.delete(path)
    pools.set(`${path}-unplugged`, pool)
  }

  await scenario.until(() => nodesIn(scenario, 'Failed').includes('n1'))
}

describe.each([8, 9] as const)('DRBD %i', (drbd) => {
  it.each(['returns', 'is deleted as lost'])('rebuilds a replica whose pool later %s', (fate) =>
    runScenario({ drbd, nodes: 5 }, async (scenario) => {
      await scenario.createVolume('v', { replicas: 2 })
      const [lost, writer] = nodesIn(scenario, 'Ready') as [string, string]
      await scenario.run('AttachVolume', { volume: 'v', node: writer, sharedMs: 0, force: false })
      await scenario.wait(3_000)

      const putBack = await reinstallWithoutDisk(scenario, lost)
      await untilRebuilt(scenario)
      expect(nodesIn(scenario, 'Deleting')).toEqual([lost])
      expect(scenario.host(lost).disk.pools.size).toBe(0)

      // The tombstone does not block the next move.
      const fromNode = nodesIn(scenario, 'Ready').find((node) => node !== writer)!
      await scenario.run('MoveReplica', { volume: 'v', fromNode, toNode: '', toPool: '' })
      await untilRebuilt(scenario)

      if (fate === 'returns') putBack()
      else await deleteAsLost(scenario, lost)

      await scenario.until(() => nodesIn(scenario, 'Deleting').length === 0)
      expect(nodesIn(scenario, 'Ready')).toHaveLength(2)
    }),
  )

  it('attaches the other replica after the primary has lost its pool and detached', () =>
    runScenario({ drbd, nodes: 2 }, async (scenario) => {
      await attachOnFirstNode(scenario)
      await losePoolOfFirstNode(scenario)
      await scenario.run('DetachVolume', { volume: 'v', node: 'n1' })
      await scenario.wait(5_000)

      await scenario.run('AttachVolume', { ...ATTACH, node: 'n2' })
      await scenario.wait(5_000)

      const { replicas } = scenario.state().volumes.get('v')!.status
      expect(replicas.find(({ node }) => node === 'n2')?.replication?.role).toBe('Primary')
    }))

  it.each([true, false])(
    'refuses the other replica only if a primary with a failed pool had a grant: %s',
    (hasGrant) =>
      runScenario({ drbd, nodes: 2 }, async (scenario) => {
        const { attempt, faults, run, wait } = scenario
        await attachOnFirstNode(scenario)

        if (hasGrant) faults.cutReplication('n1')

        await untilWritten(scenario)
        await losePoolOfFirstNode(scenario)

        faults.isolate('n1')
        await run('DetachVolume', { volume: 'v', node: 'n1' })
        await wait(20_000)
        faults.powerOff('n1')
        faults.repair()
        await wait(60_000)

        const refusal = await attempt('AttachVolume', { ...ATTACH, node: 'n2' })
        if (hasGrant) expect(refusal?.message).toContain('on n2 may be outdated')
        else await untilWritten(scenario)
      }),
  )

  it('waits for a missing pool that has writes which the other replica lacks', () =>
    runScenario({ drbd, nodes: 4 }, async (scenario) => {
      const { faults, run, wait } = scenario
      await scenario.createVolume('v', { replicas: 2 })

      const [writer, stale] = nodesIn(scenario, 'Ready') as [string, string]
      await run('AttachVolume', { volume: 'v', node: writer, sharedMs: 0, force: false })
      await wait(3_000)

      faults.cutReplication(stale)
      await wait(20_000)
      await run('DetachVolume', { volume: 'v', node: writer })
      await wait(3_000)

      const putBack = await reinstallWithoutDisk(scenario, writer)
      faults.repair()

      await wait(90_000)
      expect(nodesIn(scenario, 'Failed')).toEqual([writer])
      expect(scenario.state().volumes.get('v')!.status.move).toBeUndefined()

      putBack()
      await untilRebuilt(scenario)
      await run('AttachVolume', { volume: 'v', node: stale, sharedMs: 0, force: false })
      await wait(5_000)
    }))
})

it.each([3, 4])('runs the VM of a lost pool again, with %i nodes', (nodes) =>
  runScenario({ nodes }, async (scenario) => {
    const node = await scenario.createVm('web', 3)
    await reinstallWithoutDisk(scenario, node)
    await scenario.until(() => scenario.state().virtualMachines.get('web')!.status.node !== node)
    await scenario.until(() => scenario.isWriting('web'))
    await scenario.until(() => nodesIn(scenario, 'Ready', 'web-root').length === nodes - 1)

    await deleteAsLost(scenario, node)
    await scenario.until(() => scenario.isWriting('web'))
    await scenario.until(() => nodesIn(scenario, 'Ready', 'web-root').length === nodes - 1)
  }),
)

it('leaves a VM running on a failed pool, and rebuilds its replica after a stop and start', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { host, run, state, until } = scenario
    const node = await scenario.createVm('web', 3)
    const update = { name: 'web', setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }

    host(node).disk.pools.clear()
    await scenario.wait(60_000)
    expect(state().virtualMachines.get('web')!.status).toMatchObject({ node, phase: 'Running' })
    await expect(run('MoveVirtualMachine', { name: 'web', toNode: '' })).rejects.toThrow(
      `pool ${node}/local has failed`,
    )

    await run('UpdateVirtualMachine', { ...update, runPolicy: 'Halted' })
    await until(() => state().virtualMachines.get('web')!.status.node === '')
    await run('UpdateVirtualMachine', { ...update, runPolicy: 'Always' })
    await untilRebuilt(scenario, 'web-root')
    await until(() => scenario.isWriting('web'))
  }))
