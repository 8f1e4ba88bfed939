/**
 * Replication conformance tests for temporary and one-time requests: dual primary, paused resync,
 * online verify and an outdated replica.
 */
import { describe, expect, it } from 'vitest'
import {
  isHealthy,
  MIB,
  type ReplicaPair,
  reconcileForRounds,
  reconcileOnce,
  reconcileUntil,
  setDesiredConfig,
  stateOf,
  TEXT,
} from './harness.ts'

/** Operations on healthy replicas. */
export function describeReplicaOperations(current: () => ReplicaPair): void {
  describe('a healthy pair of replicas', () => {
    it('allows two primaries until dual-primary mode expires, and only one primary afterwards', async () => {
      const pair = current()
      const [first, second] = pair.h.hosts
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const twoPrimariesUntil = pair.h.now() + 40_000
      setDesiredConfig(pair, 0, {}, { twoPrimariesUntil })
      setDesiredConfig(pair, 1, {}, { twoPrimariesUntil, primary: true })

      const areBoth = () =>
        ([0, 1] as const).every((node) => stateOf(pair, node).role === 'Primary')

      await reconcileUntil(pair, 'both primary', areBoth)
      await first.write(stateOf(pair, 0), 0, TEXT)
      expect(await second.read(stateOf(pair, 1), 0, TEXT.length)).toBe(TEXT)

      setDesiredConfig(pair, 0, {}, { primary: false })
      await reconcileUntil(pair, 'moved', () => stateOf(pair, 0).role === 'Secondary')
      await reconcileUntil(pair, 'time is over', () => pair.h.now() > twoPrimariesUntil + 2_000)
      await reconcileUntil(pair, 'healthy again', () => isHealthy(pair))
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileForRounds(pair, 5)

      expect(stateOf(pair, 0).role).toBe('Secondary')
    })

    it('demotes a node when a single configuration change both requests the demotion and ends dual-primary mode', async () => {
      const pair = current()
      const shared = { twoPrimariesUntil: pair.h.now() + 600_000, primary: true }
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      setDesiredConfig(pair, 0, {}, shared)
      setDesiredConfig(pair, 1, {}, shared)

      const isPrimary = (node: 0 | 1) => stateOf(pair, node).role === 'Primary'
      await reconcileUntil(pair, 'both primary', () => isPrimary(0) && isPrimary(1))

      const release = await pair.h.hosts[1].hold(stateOf(pair, 1))
      setDesiredConfig(pair, 0, {}, { twoPrimariesUntil: 0, primary: false })
      setDesiredConfig(pair, 1, {}, { twoPrimariesUntil: 0 })
      await reconcileUntil(pair, 'one is left', () => !isPrimary(0) && isHealthy(pair))
      expect(isPrimary(1)).toBe(true)
      await release()
    })

    it('when dual-primary mode expires, leaves the Primary role only to the node that has the device open', async () => {
      const pair = current()
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const shared = { twoPrimariesUntil: pair.h.now() + 40_000, primary: true }
      setDesiredConfig(pair, 0, {}, shared)
      setDesiredConfig(pair, 1, {}, shared)

      const isPrimary = (node: 0 | 1) => stateOf(pair, node).role === 'Primary'
      await reconcileUntil(pair, 'both primary', () => isPrimary(0) && isPrimary(1))

      const release = await pair.h.hosts[1].hold(stateOf(pair, 1))

      // The nodes get no new desired state, because the coordinator is down.
      await reconcileUntil(pair, 'one is left', () => !isPrimary(0) && isPrimary(1))
      expect(pair.h.now()).toBeGreaterThanOrEqual(shared.twoPrimariesUntil)
      await release()
    })

    it('starts no resync after a reconnect while resync is paused, and resyncs once it is resumed', async () => {
      const pair = current()
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      await pair.h.setNetwork(false)
      await reconcileUntil(pair, 'noticed', () => stateOf(pair, 0).peers[0]?.disk === 'DUnknown')
      await pair.h.hosts[0].write(stateOf(pair, 0), MIB, TEXT)
      setDesiredConfig(pair, 0, {}, { syncPaused: true })
      await reconcileOnce(pair)
      await pair.h.setNetwork(true)

      const isWaiting = () => stateOf(pair, 0).peers[0]?.replication === 'PausedSyncS'
      await reconcileUntil(pair, 'waiting', isWaiting)
      expect(stateOf(pair, 0).peers[0]?.outOfSyncBytes).toBeGreaterThan(0)
      setDesiredConfig(pair, 0, {}, { syncPaused: false })
      await reconcileUntil(pair, 'copied', () => isHealthy(pair))
    })

    it('runs each requested online verify only once, even across an agent restart', async () => {
      const pair = current()
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      setDesiredConfig(pair, 0, {}, { verifyToken: 'one' })
      expect(pair.h.hosts[0].driver.pendingChange(pair.wanted[0])).toMatch(/./)
      await reconcileUntil(pair, 'compared', () => isHealthy(pair))
      expect(stateOf(pair, 0).peers[0]?.outOfSyncBytes).toBe(0)
      await pair.h.hosts[0].restartAgent()
      await reconcileUntil(pair, 'known again', () => pair.h.hosts[0].driver.list() !== undefined)
      expect(pair.h.hosts[0].driver.pendingChange(pair.wanted[0])).toBe(undefined)
    })

    it('resyncs a replica that returns after it was temporarily removed as a peer', async () => {
      const pair = current()
      const [first, second] = pair.h.hosts
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const configOfSecond = pair.wanted[1]
      const peersOfFirst = pair.wanted[0].replication.peers

      // A parked replica keeps its data, but is taken down.
      setDesiredConfig(pair, 1, {}, { parked: true, peers: [] })
      await reconcileUntil(pair, 'parked', () => stateOf(pair, 1).disk === 'Unconfigured')

      // The first node writes while it has no peer configured. The second must still get the write.
      setDesiredConfig(pair, 0, {}, { peers: [] })
      await reconcileUntil(pair, 'alone', () => stateOf(pair, 0).peers.length === 0)
      await first.write(stateOf(pair, 0), 0, TEXT)
      setDesiredConfig(pair, 0, {}, { peers: peersOfFirst })
      pair.wanted[1] = configOfSecond
      await reconcileUntil(pair, 'healthy again', () => isHealthy(pair))
      setDesiredConfig(pair, 0, {}, { primary: false })
      await reconcileUntil(pair, 'demoted', () => stateOf(pair, 0).role === 'Secondary')
      setDesiredConfig(pair, 1, {}, { primary: true })
      await reconcileUntil(pair, 'promoted', () => stateOf(pair, 1).role === 'Primary')
      expect(await second.read(stateOf(pair, 1), 0, TEXT.length)).toBe(TEXT)
    })
  })
}
