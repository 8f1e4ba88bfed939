import { replayScript } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createDecideScript, createWorld } from '../../testing/index.ts'
import { convergenceFindings } from './convergence.ts'

it("a failed bridge is reported, and so is the router that uses it until the router's gateway moves to another node", async () => {
  const world = createWorld()

  async function findingsAfter(...commands: string[]): Promise<string[]> {
    await replayScript([...commands, '----'].join('\n'), createDecideScript(world))
    return convergenceFindings(world.state, new Map(), 0).flatMap(({ cases, reason }) =>
      cases.map(({ message, subject }) => `${reason} ${subject}: ${message}`),
    )
  }

  const healthy = await findingsAfter(
    ...['a1', 'a2'].flatMap((node) => [
      `node ${node} --capabilities file,kvm,network,bridge`,
      `links ${node} br-ex`,
      `bridge create br-ex --node ${node}`,
      `report ${node}`,
    ]),
    'network create lan --subnet 10.1.0.0/24 --gateway 10.1.0.1',
    'network create out --subnet 192.0.2.0/24 --gateway 192.0.2.1 --vlan 7 --physical br-ex',
    'router create edge --networks lan --exit out',
    'vm create web --networks lan',
  )

  expect(healthy).toEqual([])

  const bridgeDown = 'BridgeDown bridge/a1/br-ex: no such device'
  expect(await findingsAfter('bridge report a1 Failed no such device')).toEqual([
    bridgeDown,
    'GatewayDown router/edge: gateway node a1 cannot forward: bridge br-ex: no such device',
  ])
  expect(await findingsAfter('router exits')).toEqual([bridgeDown])
  expect(await findingsAfter('bridge report a1 Ready')).toEqual([])
})
