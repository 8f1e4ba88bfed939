import { afterAll, beforeAll, expect, it } from 'vitest'
import { createTenant, createTestNodes, type Guest, type TestNodes } from './testing/index.ts'

const PACKETS = 400
const red = createTenant('red', 51)
let world: TestNodes

beforeAll(async () => {
  world = await createTestNodes(2)
})
afterAll(() => world.stop())

/** Sends 1,400-byte datagrams to a closed port, and returns how many have arrived so far. */
async function flood(from: Guest, to: Guest, address: string): Promise<number> {
  const send = `for i in {1..${PACKETS}}; do printf %1400s >/dev/udp/${address}/9; done`
  await from.run('bash', '-c', send)
  return Number(/^Udp: \d+ (\d+)/m.exec(await to.run('cat', '/proc/net/snmp'))![1])
}

it("a bandwidth limit throttles a port's traffic in both directions until the limit is removed", async () => {
  const [h1, h2] = world.hosts
  const limit = (limitKbps?: number) =>
    world.want((node) => [red.network(node), red.port(11, h1!, { limitKbps }), red.port(12, h2!)])

  await limit(1_000_000)

  const [limited, peer] = await Promise.all([red.plug(11, h1!), red.plug(12, h2!)])
  await expect.poll(() => peer.ask('10.1.0.11')).toBe(limited.name)

  const directions = [
    () => flood(limited, peer, '10.1.0.12'),
    () => flood(peer, limited, '10.1.0.11'),
  ]

  // The burst allows 95 packets, and the rate one more every 11 s.
  await limit(1)

  for (const send of directions) {
    await expect.poll(send).toBeGreaterThan(50)
    for (let round = 0; round < 5; round++) expect(await send()).toBeLessThan(150)
  }

  await limit(undefined)
  for (const send of directions) await expect.poll(send).toBeGreaterThan(2 * PACKETS)
})
