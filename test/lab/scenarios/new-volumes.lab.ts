/**
 * The first write to a new volume reaches the other replica, however DRBD's handshake is delayed.
 * The drivers run outside the emulated nodes, which keeps the test cheap. VOLUMES sets the count.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isLinked } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import {
  findState,
  MIB,
  type ReplicaPair,
  setDesiredConfig,
  stateOf,
} from '../../../agent/src/storage/drbd/conformance/harness.ts'
import { newVolume } from '../../../agent/src/storage/drbd/conformance/index.ts'
import { createLabHarness } from '../drbd/harness.ts'
import { delayStateMessages, SLOW_LINK_OPTIONS } from '../drbd/slow-link.ts'
import { WAIT_MS } from '../guest-shell.ts'
import { startLab } from '../index.ts'

const VOLUMES = Number(process.env.VOLUMES ?? 20)
const BATCH_SIZE = 5
const ZERO_DISKS = 'for file in /run/disk.*; do fallocate --punch-hole --length 1G $file; done'
const NODES = [0, 1] as const
/** Delay of the last handshake message from n1 and from n2, for one batch each. */
const DELAYS_MS = [
  [0, 2_000],
  [0, 4_000],
  [1_000, 300],
  [100, 1_000],
] as const

it(`keeps the first write to ${VOLUMES} new volumes`, { timeout: VOLUMES * WAIT_MS }, async () => {
  await using started = new AsyncDisposableStack()
  const lab = started.use(await startLab({ name: 'new-volumes', hosts: 2 }))

  // udev would run several programs for each device event, and nothing here needs its links.
  await Promise.all(lab.hosts.map((host) => host.ok('udevadm control --exit')))

  const h = await createLabHarness(lab)
  started.defer(h.close)

  const delays = await Promise.all(lab.hosts.map(delayStateMessages))
  const slots: ReplicaPair[] = []
  while (slots.length < BATCH_SIZE) slots.push({ h, wanted: await newVolume(h) })

  const differing: string[] = []
  for (let first = 0; first < VOLUMES; first += BATCH_SIZE) {
    const delaysMs = DELAYS_MS[(first / BATCH_SIZE) % DELAYS_MS.length]!
    await Promise.all(NODES.map((node) => delays[node]!.set(delaysMs[node])))
    await Promise.all(lab.hosts.map((host) => host.ok(ZERO_DISKS)))
    const batch = slots.slice(0, VOLUMES - first).map(async (slot, index) => {
      const number = first + index
      const text = `first write to volume ${number}`

      // n1 skips the initial sync, so it is the more exposed writer.
      const read = await writeAndHandOver(volumeIn(slot, number), number % 3 === 2 ? 1 : 0, text)
      if (read !== text) differing.push(`volume ${number}, delays ${delaysMs.join(' and ')} ms`)
    })

    await Promise.all(batch)
  }

  expect(differing).toEqual([])
  expect(await delays[1]!.count()).toBeGreaterThan(0)
})

/** A new volume on the backing devices of `slot`. */
function volumeIn(slot: ReplicaPair, number: number): ReplicaPair {
  const pair: ReplicaPair = { h: slot.h, wanted: [...slot.wanted] }
  const name = `new-${number}`
  const numbers = { minor: 1000 + number, port: 7100 + number }
  for (const node of NODES) {
    const { replication, sizeBytes } = slot.wanted[node]
    const peers = replication.peers.map((peer) => ({ ...peer, ...numbers }))
    const volume = { uid: name, name, blankBytes: sizeBytes + MIB, ...numbers }
    setDesiredConfig(pair, node, volume, { peers, options: SLOW_LINK_OPTIONS })
  }

  return pair
}

/** Creates the volume attached to `writer`, writes with fsync, and reads on the other node. */
async function writeAndHandOver(pair: ReplicaPair, writer: 0 | 1, text: string): Promise<string> {
  const { hosts } = pair.h
  const reader = writer === 0 ? 1 : 0

  const setRole = async (node: 0 | 1, role: string): Promise<void> => {
    setDesiredConfig(pair, node, {}, { primary: role === 'Primary' })
    await until(pair, () => findState(pair, node)?.role === role)
  }

  const done = new AbortController()
  const attached = setRole(writer, 'Primary')
  const agents = NODES.map((node) => reconcile(pair, node, done.signal))
  try {
    await attached
    await hosts[writer].write(stateOf(pair, writer), 0, text)
    await setRole(writer, 'Secondary')

    // The coordinator does not attach a replica that is disconnected from newer data.
    await until(pair, () => NODES.every((node) => stateOf(pair, node).peers.every(isLinked)))
    await setRole(reader, 'Primary')

    const read = await hosts[reader].read(stateOf(pair, reader), 0, text.length)
    await setRole(reader, 'Secondary')
    return read
  } finally {
    done.abort()
    await Promise.all(agents)
    for (const { driver } of hosts) await driver.removeResource(pair.wanted[0].uid)
  }
}

/** Drives one node independently of the other, and retries failed steps as the agent does. */
async function reconcile(pair: ReplicaPair, node: 0 | 1, signal: AbortSignal): Promise<void> {
  const { driver, name } = pair.h.hosts[node]
  while (!signal.aborted) {
    await driver.ensureResource(pair.wanted[node]).catch(async (error) => {
      const lines = [error, ...(error.details ?? [])]
      process.stderr.write(`${name}: ${pair.wanted[node].name}: ${lines.join('\n  ')}\n`)
      await delay(1_000)
    })
    await delay(25)
  }
}

async function until(pair: ReplicaPair, isTrue: () => boolean): Promise<void> {
  const statesUnlessTrue = (): unknown => isTrue() || NODES.map((node) => findState(pair, node))
  await expect.poll(statesUnlessTrue, { interval: 25 }).toBe(true)
}
