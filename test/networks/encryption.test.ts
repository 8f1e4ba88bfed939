/**
 * Encryption in transit and revoked nodes, with real packets. Echo servers stand in for DRBD and
 * Open vSwitch.
 */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { DRBD_PORT, type EncryptedNode, type Host, startEncryptedNodes } from './encrypted-nodes.ts'

const GENEVE_PORT = 6091
const OTHER_PORT = 7002
const ENABLED = { encrypts: true, dropsPlainText: true }

const stack = new AsyncDisposableStack()
let wire: Host
let n1: EncryptedNode
let n2: EncryptedNode
let sequence = 0

/** Whether a Geneve packet of this size reaches the node's socket. */
async function arrives(from: Host, to: EncryptedNode, bytes = 100): Promise<boolean> {
  const [probe, end] = [`probe-${++sequence}.`, `end-${sequence}.`]
  await from.sh(`printf '%-${bytes}s\\n' ${probe} >/run/packet
    socat -u /run/packet UDP:${to.address}:${GENEVE_PORT} || true`)

  // The node's own packet marks the end of the wait, after the tunnel has had time to decrypt.
  const received = await to.sh(`
    for try in 1 2 3 4 5 6 7 8 9 10; do grep -q ${probe} /run/geneve || sleep 0.1; done
    echo ${end} | socat -u - UDP:127.0.0.1:${GENEVE_PORT}
    until grep -q ${end} /run/geneve; do sleep 0.05; done
    cat /run/geneve`)

  return received.includes(probe)
}

async function connects(from: Host, to: EncryptedNode, port = DRBD_PORT): Promise<boolean> {
  const target = `TCP:${to.address}:${port},connect-timeout=2`
  return (await from.sh(`echo hello | socat -t 5 - ${target} || true`)) === 'hello'
}

async function expectTraffic(): Promise<void> {
  const both = (test: typeof arrives | typeof connects) => [test(n1, n2), test(n2, n1)]
  expect(await Promise.all([...both(arrives), ...both(connects)])).toEqual([true, true, true, true])
}

/** The number of DRBD and Geneve packets of the nodes that the switch has forwarded. */
async function plainPackets(): Promise<number> {
  return Number(/packets (\d+)/.exec(await wire.sh('nft list counter bridge tap plain'))![1])
}

beforeAll(async () => {
  const site = await startEncryptedNodes(stack, 2)
  wire = site.wire
  n1 = site.nodes[0]!
  n2 = site.nodes[1]!
  await wire.sh(`nft 'table bridge tap { counter plain {}; chain forward {
    type filter hook forward priority 0
    th dport { ${DRBD_PORT}, ${GENEVE_PORT} } counter name plain
    th sport ${DRBD_PORT} counter name plain
  }; }'`)

  for (const node of site.nodes) {
    node.serve('socat', '-u', `UDP-RECV:${GENEVE_PORT}`, 'CREATE:/run/geneve')

    for (const port of [DRBD_PORT, OTHER_PORT]) {
      node.serve('socat', `TCP-LISTEN:${port},fork`, 'PIPE')
    }

    await node.sh('until [ $(ss -Hltun | grep -c -e :6091 -e :700) = 3 ]; do sleep 0.1; done')
  }
})
afterAll(() => stack.disposeAsync())

it('traffic flows at every step of a rollout, and none is in plain text at its end', async () => {
  for (const node of [n1, n2]) await node.apply({ encrypts: false })
  await expect.poll(() => n1.sh('wg show keelson-wg')).toContain('latest handshake')
  await expectTraffic()
  expect(await arrives(wire, n1)).toBe(true)
  expect(await plainPackets()).toBeGreaterThan(0)

  for (const spec of [{ encrypts: true }, ENABLED]) {
    for (const node of [n1, n2]) {
      await node.apply(spec)
      await expectTraffic()
    }
  }

  const before = await plainPackets()
  await expectTraffic()
  expect(await plainPackets()).toBe(before)
})

it('a node drops DRBD and Geneve packets in plain text, and serves its other ports', async () => {
  expect(await arrives(wire, n1)).toBe(false)
  expect(await connects(wire, n1)).toBe(false)
  expect(await connects(wire, n1, OTHER_PORT)).toBe(true)
})

it('after a flush of nftables, Geneve stays closed, also to fragments, and peers are unaffected', async () => {
  await n1.sh('nft flush ruleset')
  expect(await arrives(wire, n1)).toBe(false)
  expect(await arrives(wire, n1, 4_000)).toBe(false)
  await expectTraffic()

  await n1.apply(ENABLED)
  expect(await connects(wire, n1)).toBe(false)
})

it('a node whose routing rules are deleted sends no plain text', async () => {
  const before = await plainPackets()
  await n1.sh('while ip rule delete priority 6; do :; done')
  expect([await arrives(n1, n2), await connects(n1, n2)]).toEqual([false, false])
  expect(await plainPackets()).toBe(before)
})

it('a starting agent drops plain text before any driver runs', async () => {
  await n1.sh('nft flush ruleset; tc qdisc delete dev eth0 clsact')
  expect(await arrives(wire, n1)).toBe(true)

  await n1.restartAgent()
  expect([await arrives(wire, n1), await connects(wire, n1)]).toEqual([false, false])
  await expectTraffic()
})

it('traffic flows at every step of turning encryption off, which leaves no filter', async () => {
  for (const spec of [{ encrypts: true }, { encrypts: false }, undefined]) {
    for (const node of [n1, n2]) {
      await node.apply(spec)
      await expectTraffic()
    }
  }

  expect(await n1.sh('nft list ruleset; tc filter show dev eth0 ingress')).toBe('')
})

it('a revoked node loses its open connections and its tunnels, until it is readmitted', async () => {
  const stream = 'SYSTEM:exec 3<&0; cat <&3 >/run/echoed & while echo write; do sleep 0.05; done'
  n1.serve('socat', `TCP:${n2.address}:${DRBD_PORT}`, stream)
  const echoed = async (): Promise<number> => Number(await n1.sh('cat /run/echoed | wc -l'))
  await expect.poll(echoed).toBeGreaterThan(0)

  await n1.revoke(n2.address, '2001:db8::2')
  expect([await arrives(n1, n2), await arrives(n2, n1)]).toEqual([false, false])

  const before = await echoed()
  expect(await Promise.all([connects(n1, n2), connects(n2, n1)])).toEqual([false, false])
  expect(await echoed()).toBe(before)
  expect([await connects(wire, n1), await connects(n2, n1, OTHER_PORT)]).toEqual([true, true])

  await n1.sh('nft flush ruleset')
  await n1.reconcileRevoked()
  expect(await connects(n2, n1)).toBe(false)

  await n1.revoke()
  await expectTraffic()
  expect(await n1.sh('nft list ruleset')).toBe('')
})
