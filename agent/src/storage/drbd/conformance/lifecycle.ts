/** Replication conformance tests for a volume's lifecycle without failures. */
import { describe, expect, it } from 'vitest'
import { expectError } from '../../pools/conformance/harness.ts'
import {
  findState,
  isHealthy,
  MIB,
  type ReplicaPair,
  reconcileUntil,
  setDesiredConfig,
  stateOf,
  TEXT,
} from './harness.ts'

/** Initial sync, roles, resizing and removal. */
export function describeLifecycle(current: () => ReplicaPair): void {
  describe('a pair of replicas', () => {
    it('skips the initial sync, and replicates writes to the peer', async () => {
      const pair = current()
      const [first, second] = pair.h.hosts
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const state = stateOf(pair, 0)
      expect(state).toMatchObject({ name: 'data', role: 'Primary', sizeBytes: 32 * MIB })
      expect(state.peers).toMatchObject([{ node: second.name, role: 'Secondary' }])
      expect(state.peers[0]?.outOfSyncBytes).toBe(0)

      const end = state.sizeBytes - TEXT.length
      await first.write(state, end, TEXT)

      setDesiredConfig(pair, 0, {}, { primary: false })
      await reconcileUntil(pair, 'demoted', () => stateOf(pair, 0).role === 'Secondary')
      setDesiredConfig(pair, 1, {}, { primary: true })
      await reconcileUntil(pair, 'promoted', () => stateOf(pair, 1).role === 'Primary')
      expect(await second.read(stateOf(pair, 1), end, TEXT.length)).toBe(TEXT)
    })

    it('runs a full initial sync from the designated node, which ends as Secondary', async () => {
      const pair = current()
      setDesiredConfig(pair, 0, {}, { firstSync: 'Full' })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      expect(stateOf(pair, 0).role).toBe('Secondary')
    })

    it('stays Inconsistent while no node is designated to start the initial sync', async () => {
      const pair = current()
      const { firstSync: _, ...replication } = pair.wanted[0].replication
      pair.wanted[0] = { ...pair.wanted[0], replication }

      const isConnected = () => findState(pair, 0)?.peers[0]?.connection === 'Connected'
      await reconcileUntil(pair, 'connected', isConnected)
      expect(stateOf(pair, 0)).toMatchObject({ disk: 'Inconsistent', role: 'Secondary' })
      expect(pair.h.hosts[0].driver.pendingChange(pair.wanted[0])).toBe(undefined)
    })

    it('keeps its role, data and path when the agents restart', async () => {
      const pair = current()
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const before = stateOf(pair, 0)
      for (const node of pair.h.hosts) await node.restartAgent()
      await reconcileUntil(pair, 'known again', () => isHealthy(pair))

      const { devicePath, kernelDevice, configHash } = before
      expect(stateOf(pair, 0)).toMatchObject({ role: 'Primary', devicePath, kernelDevice })
      expect(stateOf(pair, 0).configHash).toBe(configHash)
    })

    it('refuses demotion and removal while the device is open', async () => {
      const pair = current()
      const [first] = pair.h.hosts
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const release = await first.hold(stateOf(pair, 0))
      setDesiredConfig(pair, 0, {}, { primary: false })
      expect(first.driver.pendingChange(pair.wanted[0])).toMatch(/./)

      const inUse = { code: 'FAILED_PRECONDITION', reason: 'in-use' }
      await expectError(first.driver.ensureResource(pair.wanted[0]), inUse)
      await expectError(first.driver.removeResource(pair.wanted[0].uid), inUse)
      expect(stateOf(pair, 0).role).toBe('Primary')
      await release()
      await reconcileUntil(pair, 'demoted', () => stateOf(pair, 0).role === 'Secondary')
    })

    it('demotes a closed device without a configuration, and keeps it connected', async () => {
      const pair = current()
      const [first] = pair.h.hosts
      const { uid } = pair.wanted[0]
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const release = await first.hold(stateOf(pair, 0))
      await expectError(first.driver.demoteResource(uid), {
        code: 'FAILED_PRECONDITION',
        reason: 'in-use',
      })
      await release()

      for (let times = 0; times < 2; times++) await first.driver.demoteResource(uid)

      await pair.h.pause()
      expect(stateOf(pair, 0).role).toBe('Secondary')
      expect(stateOf(pair, 0).peers[0]?.connection).toBe('Connected')
    })

    it('resizes online once both backing disks have grown', async () => {
      const pair = current()
      const [first] = pair.h.hosts
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      await first.write(stateOf(pair, 0), 0, TEXT)
      await grow(pair, 64 * MIB)
      await reconcileUntil(pair, 'grown', () => isHealthy(pair) && isGrown(pair))
      expect(await first.read(stateOf(pair, 0), 0, TEXT.length)).toBe(TEXT)
      await first.write(stateOf(pair, 0), 64 * MIB - TEXT.length, TEXT)
    })

    it('resizes while both nodes are Secondary, and can be promoted afterwards', async () => {
      const pair = current()
      const [, second] = pair.h.hosts
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      await grow(pair, 64 * MIB)
      await reconcileUntil(pair, 'grown', () => isHealthy(pair) && isGrown(pair))
      expect(stateOf(pair, 0).role).toBe('Secondary')
      setDesiredConfig(pair, 1, {}, { primary: true })
      await reconcileUntil(pair, 'promoted', () => stateOf(pair, 1).role === 'Primary')
      await second.write(stateOf(pair, 1), 64 * MIB - TEXT.length, TEXT)
    })

    it('can be demoted while a second resize waits for the resync of the first', async () => {
      const pair = current()
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))
      for (const index of [0, 1] as const) setDesiredConfig(pair, index, {}, { syncPaused: true })
      await reconcileUntil(pair, 'paused', () => isHealthy(pair))
      await grow(pair, 64 * MIB)
      await reconcileUntil(pair, 'grown', () => isGrown(pair))
      await grow(pair, 96 * MIB)
      setDesiredConfig(pair, 0, {}, { primary: false })
      await reconcileUntil(pair, 'demoted', () => stateOf(pair, 0).role === 'Secondary')
      for (const index of [0, 1] as const) setDesiredConfig(pair, index, {}, { syncPaused: false })
      await reconcileUntil(pair, 'grown again', () => isHealthy(pair) && isGrown(pair))
    })

    it('removes the resource from one node idempotently, leaving the peer UpToDate', async () => {
      const pair = current()
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const { driver } = pair.h.hosts[1]
      for (let times = 0; times < 2; times++) await driver.removeResource(pair.wanted[1].uid)
      await pair.h.pause()
      expect(findState(pair, 1)).toBe(undefined)
      expect(stateOf(pair, 0).disk).toBe('UpToDate')
    })
  })

  describe('I/O suspension', () => {
    it('resumes writes on request, or automatically when the lease expires', async () => {
      const pair = current()
      setDesiredConfig(pair, 0, {}, { primary: true })
      await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

      const { driver } = pair.h.hosts[0]
      const { uid } = pair.wanted[0]
      const isSuspended = () => stateOf(pair, 0).suspended.includes('user')
      const lease = await driver.suspend([uid], 60_000)
      await reconcileUntil(pair, 'suspended', isSuspended)
      expect(await lease.resume()).toBe(true)
      await reconcileUntil(pair, 'resumed', () => !isSuspended())

      const short = await driver.suspend([uid], 10_000)
      await reconcileUntil(pair, 'resumed by itself', () => !isSuspended())
      expect(await short.resume()).toBe(false)
    })
  })
}

/** Grows the disks on both nodes, and sets the volume's desired size to match. */
async function grow(pair: ReplicaPair, sizeBytes: number): Promise<void> {
  for (const index of [0, 1] as const) {
    await pair.h.hosts[index].growDisk(pair.wanted[index].disk ?? '', sizeBytes + MIB)
    setDesiredConfig(pair, index, { sizeBytes })
  }
}

/** The device has the desired size on both nodes. */
function isGrown(pair: ReplicaPair): boolean {
  return ([0, 1] as const).every((i) => stateOf(pair, i).sizeBytes === pair.wanted[i].sizeBytes)
}
