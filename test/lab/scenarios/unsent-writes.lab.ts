/** What the driver does about a write that DRBD 8.4 did not send to a connected peer. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  isHealthy,
  type ReplicaPair,
  reconcileUntil,
  setDesiredConfig,
  stateOf,
  TEXT,
} from '../../../agent/src/storage/drbd/conformance/harness.ts'
import { newVolume } from '../../../agent/src/storage/drbd/conformance/index.ts'
import { createLabHarness } from '../drbd/harness.ts'
import { delayStateMessages, SLOW_LINK_OPTIONS } from '../drbd/slow-link.ts'
import { type Lab, startLab } from '../index.ts'

let lab: Lab
let pair: ReplicaPair
let warnings: string[]

beforeAll(async () => {
  lab = await startLab({ name: 'unsent-writes', hosts: 2 })
  const delay = await delayStateMessages(lab.host('n2'))
  await delay.set(15_000)
})
afterAll(() => lab?.[Symbol.asyncDispose]())

beforeEach(async () => {
  warnings = []
  const h = await createLabHarness(lab, (message) => warnings.push(message))
  pair = { h, wanted: await newVolume(h) }

  const { firstSync: _, ...replication } = pair.wanted[0].replication
  pair.wanted[0] = { ...pair.wanted[0], replication }

  for (const node of [0, 1] as const) {
    setDesiredConfig(pair, node, {}, { options: SLOW_LINK_OPTIONS })
  }

  // Skip the initial sync while the last message of n2's handshake is under way.
  const n1 = lab.host('n1')
  await reconcileUntil(pair, 'connected', () => peerOfN1()?.disk === 'Inconsistent')
  await n1.ok('drbdsetup new-current-uuid --clear-bitmap 1000')
  await n1.waitFor('drbdsetup dstate 1000 | grep -x UpToDate/Inconsistent')
  await n1.ok('drbdsetup primary 1000')
  await h.hosts[0].write(stateOf(pair, 0), 0, TEXT)
})
afterEach(() => pair.h.close())

function peerOfN1(): { readonly disk: string; readonly outOfSyncBytes: number } | undefined {
  return stateOf(pair, 0).peers[0]
}

async function readOnN2(): Promise<string> {
  await reconcileUntil(pair, 'in sync', () => isHealthy(pair) && !peerOfN1()?.outOfSyncBytes)
  setDesiredConfig(pair, 1, {}, { primary: true })
  await reconcileUntil(pair, 'primary', () => stateOf(pair, 1).role === 'Primary')
  return pair.h.hosts[1].read(stateOf(pair, 1), 0, TEXT.length)
}

it('resyncs a write that DRBD did not send to the peer before the writing node is demoted', async () => {
  expect(await readOnN2()).toBe(TEXT)
})

it('resyncs an unsent write from a node that was demoted before the agent started', async () => {
  await lab.host('n1').ok('drbdsetup secondary 1000')
  await pair.h.hosts[0].restartAgent()
  expect(await readOnN2()).toBe(TEXT)
})

it('a write that DRBD never sent to the peer is kept for manual repair if the peer has since become primary', async () => {
  await lab.host('n1').ok('drbdsetup secondary 1000')
  await lab.host('n2').waitFor('drbdsetup primary 1001')
  await expect.poll(() => warnings.join()).toContain('needs a manual repair')

  // The coordinator relies on the marks being on the writer only.
  expect(peerOfN1()).toMatchObject({ disk: 'UpToDate', outOfSyncBytes: 4096 })
  expect(stateOf(pair, 1).peers[0]?.outOfSyncBytes).toBe(0)

  await lab.host('n2').ok('drbdsetup secondary 1001 && drbdsetup invalidate 1001')

  // The delayed message has left this TCP connection very slow, so let the driver make a new one.
  const ends = pair.wanted.map(({ port, replication }) => `ipv4:${replication.address}:${port}`)
  await lab.host('n1').waitFor('drbdsetup cstate 1000 | grep -Ex "SyncSource|Connected"')
  await lab.host('n1').ok(`drbdsetup disconnect ${ends.join(' ')}`)
  expect(await readOnN2()).toBe(TEXT)
})
