/** Replication conformance tests for partitions, split brain and node replacement. */
import { isLinked } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { expectError } from '../../pools/conformance/harness.ts'
import {
  isHealthy,
  MIB,
  type ReplicaPair,
  reconcileForRounds,
  reconcileUntil,
  setDesiredConfig,
  stateOf,
  TEXT,
} from './harness.ts'

/** Partitions, split brain, replica replacement and lost metadata. */
export function describeFailures(current: () => ReplicaPair): void {
  describe('a pair of replicas', () => {
    it('keeps accepting writes during a partition, and resyncs the peer afterwards', async () => {
      const pair = await startedPair(current())
      const [first, second] = pair.h.hosts
      await pair.h.setNetwork(false)
      await first.write(stateOf(pair, 0), 4096, TEXT)
      await reconcileUntil(pair, 'noticed', () => stateOf(pair, 0).peers[0]?.disk === 'DUnknown')
      await first.write(stateOf(pair, 0), MIB, TEXT)
      expect(stateOf(pair, 0)).toMatchObject({ role: 'Primary', disk: 'UpToDate' })

      const isReached = async () =>
        (await first.driver.read(stateOf(pair, 0).uid))?.peers.map(isLinked)

      expect(await isReached()).toEqual([false])
      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'healed', () => isHealthy(pair))
      expect(await isReached()).toEqual([true])
      await moveTo(pair, 1)

      for (const offset of [4096, MIB]) {
        expect(await second.read(stateOf(pair, 1), offset, TEXT.length)).toBe(TEXT)
      }
    })

    it('keeps both sides of a split brain until one is set to discard its changes', async () => {
      const pair = await startedPair(current())
      const [first, second] = pair.h.hosts
      await pair.h.setNetwork(false)
      await reconcileUntil(pair, 'noticed', () => stateOf(pair, 1).peers[0]?.disk === 'DUnknown')
      await first.write(stateOf(pair, 0), 0, 'first')
      setDesiredConfig(pair, 1, {}, { primary: true })
      await reconcileUntil(pair, 'both primary', () => stateOf(pair, 1).role === 'Primary')
      await second.write(stateOf(pair, 1), 0, 'other')
      await pair.h.setNetwork(true)
      await reconcileForRounds(pair, 10)

      expect(isHealthy(pair)).toBe(false)
      expect(await first.read(stateOf(pair, 0), 0, 5)).toBe('first')
      expect(await second.read(stateOf(pair, 1), 0, 5)).toBe('other')

      setDesiredConfig(pair, 1, {}, { primary: false, discardChanges: true })
      await reconcileUntil(pair, 'resolved', () => isHealthy(pair))
      setDesiredConfig(pair, 1, {}, { discardChanges: false })
      await moveTo(pair, 1)
      expect(await second.read(stateOf(pair, 1), 0, 5)).toBe('first')
    })

    it('resolves a dual-primary split brain automatically if only one side has written', async () => {
      const pair = await startedPair(current())
      const [first, second] = pair.h.hosts
      const shared = { twoPrimariesUntil: pair.h.now() + 600_000, primary: true }
      for (const node of [0, 1] as const) setDesiredConfig(pair, node, {}, shared)
      await reconcileUntil(pair, 'both primary', () => stateOf(pair, 1).role === 'Primary')
      await pair.h.setNetwork(false)

      const isApart = (node: 0 | 1) => stateOf(pair, node).peers[0]?.disk === 'DUnknown'
      await reconcileUntil(pair, 'noticed', () => isApart(0) && isApart(1))
      await first.write(stateOf(pair, 0), 0, 'first')

      // The node that wrote is demoted too, but must not become the resync target.
      for (const node of [0, 1] as const) {
        setDesiredConfig(pair, node, {}, { twoPrimariesUntil: 0, primary: false })
      }

      await reconcileUntil(pair, 'let go', () => stateOf(pair, 1).role === 'Secondary')
      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'together', () => isHealthy(pair))
      await moveTo(pair, 1)
      expect(await second.read(stateOf(pair, 1), 0, 5)).toBe('first')
    })

    it('syncs a replacement replica from the remaining replica', async () => {
      const pair = await startedPair(current())
      const [first, second] = pair.h.hosts
      await first.write(stateOf(pair, 0), 4096, TEXT)
      await second.driver.removeResource(pair.wanted[1].uid)

      const numbers = { nodeId: 2, minor: 1007, port: 7107 }
      const disk = await second.createDisk(40 * MIB)
      setDesiredConfig(pair, 1, { ...numbers, disk })

      const peers = pair.wanted[0].replication.peers.map((peer) => ({ ...peer, ...numbers }))
      setDesiredConfig(pair, 0, {}, { peers })
      await reconcileUntil(pair, 'copied', () => isHealthy(pair))
      expect(stateOf(pair, 1).kernelDevice).toBe('/dev/drbd1007')
      await moveTo(pair, 1)
      expect(await second.read(stateOf(pair, 1), 4096, TEXT.length)).toBe(TEXT)
    })

    it('takes a replica down while it is parked (set aside with its data), and resyncs it when it returns to service', async () => {
      const pair = await startedPair(current())
      const [first, second] = pair.h.hosts
      setDesiredConfig(pair, 1, {}, { parked: true })
      await reconcileUntil(
        pair,
        'parked',
        () => second.driver.pendingChange(pair.wanted[1]) === undefined,
      )
      expect(stateOf(pair, 1)).toMatchObject({ disk: 'Unconfigured', peers: [] })
      await first.write(stateOf(pair, 0), 0, TEXT)
      expect(stateOf(pair, 0).peers[0]?.connection).not.toBe('Connected')
      setDesiredConfig(pair, 1, {}, { parked: false })
      await reconcileUntil(pair, 'followed', () => isHealthy(pair))
      await moveTo(pair, 1)
      expect(await second.read(stateOf(pair, 1), 0, TEXT.length)).toBe(TEXT)
    })

    it('fails with DATA_LOSS instead of recreating the metadata of a provisioned replica', async () => {
      const pair = await startedPair(current())
      const { driver } = pair.h.hosts[1]
      await driver.removeResource(pair.wanted[1].uid)
      setDesiredConfig(pair, 1, {
        provisioned: true,
        disk: await pair.h.hosts[1].createDisk(40 * MIB),
      })
      await expectError(driver.ensureResource(pair.wanted[1]), { code: 'DATA_LOSS' })
    })
  })
}

/** The first node uses the volume, and both replicas are in sync. */
async function startedPair(pair: ReplicaPair): Promise<ReplicaPair> {
  setDesiredConfig(pair, 0, {}, { primary: true })
  await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
  return pair
}

/** Switches the volume's use from one node to the other. */
async function moveTo(pair: ReplicaPair, node: 0 | 1): Promise<void> {
  const other = node === 0 ? 1 : 0
  setDesiredConfig(pair, other, {}, { primary: false })
  await reconcileUntil(pair, 'demoted', () => stateOf(pair, other).role === 'Secondary')
  setDesiredConfig(pair, node, {}, { primary: true })
  await reconcileUntil(pair, 'promoted', () => stateOf(pair, node).role === 'Primary')
}
