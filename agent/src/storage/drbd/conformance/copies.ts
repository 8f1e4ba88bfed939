/** Replication conformance tests for a pair whose writes need both disks, unless granted. */
import { isLinked, refusedAddress } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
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

type Node = 0 | 1

/** A write whose outcome is still open. */
interface Write {
  outcome: 'pending' | 'done' | 'failed'
}

const BLANK = '\0'.repeat(TEXT.length)

/** Freezes, grants, refused peers and retirement. */
export function describeCopies(current: () => ReplicaPair): void {
  describe('a pair that needs two copies', () => {
    it('freezes without its peer, goes on under a grant, and freezes again after its end', async () => {
      const pair = await startedPair(current())
      const { configHash } = stateOf(pair, 0)
      const write = await freeze(pair, MIB)
      await reconcileForRounds(pair, 5)
      expect(write.outcome).toBe('pending')
      expect(isConfigured(pair, 0)).toBe(true)

      setCopies(pair, 0, undefined)
      expect(isConfigured(pair, 0)).toBe(false)
      await reconcileUntil(pair, 'granted', () => write.outcome === 'done')
      expect(stateOf(pair, 0).copies).toBeUndefined()
      expect(isConfigured(pair, 0)).toBe(true)

      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'resynced', () => isHealthy(pair))
      expect(await readDisk(pair, 1, MIB)).toBe(TEXT)

      setCopies(pair, 0, 2)
      await reconcileUntil(pair, 'ended', () => isConfigured(pair, 0))
      expect(stateOf(pair, 0)).toMatchObject({ copies: 2, configHash })

      // A short partition heals without a grant.
      const next = await freeze(pair, 2 * MIB)
      expect(next.outcome).toBe('pending')
      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'resumed', () => next.outcome === 'done')
      expect(await readDisk(pair, 1, 2 * MIB)).toBe(TEXT)
    })

    it('resyncs the writes of a grant if the peer was lost at the first write after a promotion', async () => {
      const pair = await promotedPair(current())
      const write = await freeze(pair, MIB)
      setCopies(pair, 0, undefined)
      await reconcileUntil(pair, 'granted', () => write.outcome === 'done')

      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'resynced', () => isHealthy(pair))
      expect(await readDisk(pair, 1, MIB)).toBe(TEXT)
    })

    it('is not configured while a writer goes on alone after its grant has ended too early', async () => {
      const pair = await startedPair(current())
      const write = await freeze(pair, MIB)
      setCopies(pair, 0, undefined)
      await reconcileUntil(pair, 'granted', () => write.outcome === 'done')

      setCopies(pair, 0, 2)
      await reconcileUntil(pair, 'told', () => stateOf(pair, 0).copies === 2)
      const alone = beginWrite(pair, 0, 2 * MIB)
      await reconcileUntil(pair, 'written alone', () => alone.outcome === 'done')
      expect(isConfigured(pair, 0)).toBe(false)

      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'resynced', () => isHealthy(pair))
      expect(isConfigured(pair, 0)).toBe(true)
    })

    it('needs a grant on DRBD 9 if the peer restarts under a frozen write', async () => {
      const pair = await startedPair(current())
      const write = await freeze(pair, MIB)
      setDesiredConfig(pair, 1, {}, { parked: true })
      await reconcileUntil(pair, 'down', () => stateOf(pair, 1).disk === 'Unconfigured')
      setDesiredConfig(pair, 1, {}, { parked: false })
      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'back', () => isConnected(pair, 0))

      if (hasQuorumSupport(pair)) {
        await reconcileForRounds(pair, 15)
        expect(write.outcome).toBe('pending')
        expect(stateOf(pair, 0).peers[0]?.replication).toBe('WFBitMapS')
        setCopies(pair, 0, undefined)
      }

      await reconcileUntil(pair, 'resynced', () => write.outcome === 'done' && isHealthy(pair))
      expect(await readDisk(pair, 1, MIB)).toBe(TEXT)
    })

    it('refuses a replaced writer, and undoes its frozen write although the successor wrote nothing', async () => {
      const pair = await startedPair(current())
      const { peers } = pair.wanted[1].replication
      const write = await freeze(pair, MIB)
      expect(await readDisk(pair, 0, MIB)).toBe(TEXT)

      refusePeer(pair, 1)
      expect(isConfigured(pair, 1)).toBe(false)
      await reconcileUntil(pair, 'refusing', () => isConfigured(pair, 1))
      await pair.h.setNetwork(true)
      await reconcileForRounds(pair, 30)
      expect([write.outcome, isConnected(pair, 0)]).toEqual(['pending', false])

      setCopies(pair, 1, undefined)
      setDesiredConfig(pair, 1, {}, { primary: true })
      await reconcileUntil(pair, 'promoted', () => stateOf(pair, 1).role === 'Primary')

      // DRBD 9 needs no order to discard: it has acknowledged nothing that its peer lacks.
      setDesiredConfig(pair, 0, {}, { primary: false, discardChanges: !hasQuorumSupport(pair) })
      await reconcileUntil(pair, 'demoted', () => stateOf(pair, 0).role === 'Secondary')
      await reconcileUntil(pair, 'write ended', () => write.outcome !== 'pending')
      expect(write.outcome).toBe('failed')

      setDesiredConfig(pair, 1, {}, { peers })
      await reconcileUntil(pair, 'rejoined', () => isHealthy(pair))
      expect([await readDisk(pair, 0, MIB), await readDisk(pair, 1, MIB)]).toEqual([BLANK, BLANK])
    })

    it('leaves both disks equal after a frozen writer is demoted without a successor', async () => {
      const pair = await startedPair(current())
      const write = await freeze(pair, MIB)
      setDesiredConfig(pair, 0, {}, { primary: false, discardChanges: !hasQuorumSupport(pair) })
      await reconcileUntil(pair, 'demoted', () => stateOf(pair, 0).role === 'Secondary')
      await reconcileUntil(pair, 'write failed', () => write.outcome === 'failed')

      await pair.h.setNetwork(true)
      await reconcileUntil(pair, 'rejoined', () => isHealthy(pair))
      expect(await readDisk(pair, 0, MIB)).toBe(await readDisk(pair, 1, MIB))
    })

    it('does not cut off a peer that is connected as Primary, but lets a primary refuse its peer', async () => {
      const pair = await startedPair(current())
      const peers = pair.wanted.map(({ replication }) => replication.peers)
      refusePeer(pair, 1)
      await reconcileForRounds(pair, 5)
      expect([isConfigured(pair, 1), isConnected(pair, 0)]).toEqual([false, true])

      setDesiredConfig(pair, 1, {}, { peers: peers[1]! })
      refusePeer(pair, 0)
      await reconcileUntil(pair, 'refusing', () => isConfigured(pair, 0))
      expect([isFrozen(pair), isConnected(pair, 0)]).toEqual([true, false])

      setDesiredConfig(pair, 0, {}, { peers: peers[0]! })
      await reconcileUntil(pair, 'rejoined', () => isHealthy(pair) && !isFrozen(pair))
    })

    it('lets a frozen writer drop its peer in the same change as its grant', async () => {
      const pair = await startedPair(current())
      const write = await freeze(pair, MIB)
      setCopies(pair, 0, undefined)
      setDesiredConfig(pair, 0, {}, { peers: [] })

      await reconcileUntil(pair, 'alone', () => write.outcome === 'done' && isConfigured(pair, 0))
      expect(stateOf(pair, 0).peers).toEqual([])
    })

    it('retires a frozen writer, whose write fails', async () => {
      const pair = await startedPair(current())
      const write = await freeze(pair, MIB)
      setDesiredConfig(pair, 0, { disk: undefined }, { parked: true })
      expect(isConfigured(pair, 0)).toBe(false)

      await reconcileUntil(pair, 'down', () => isConfigured(pair, 0) && write.outcome !== 'pending')
      expect(write.outcome).toBe('failed')
      expect(stateOf(pair, 0)).toMatchObject({ role: 'Secondary', disk: 'Unconfigured' })
    })

    it("retires a writer's peer on DRBD 9 only after a grant", async () => {
      const pair = await startedPair(current())
      setDesiredConfig(pair, 1, {}, { parked: true })

      if (hasQuorumSupport(pair)) {
        const down = pair.h.hosts[1].driver.ensureResource(pair.wanted[1])
        await expect(down).rejects.toMatchObject({ reason: 'peer-not-ready' })
        setCopies(pair, 0, undefined)
      }

      await reconcileUntil(pair, 'down', () => isConfigured(pair, 1) && !isConnected(pair, 0))
      expect(isFrozen(pair)).toBe(false)
    })

    it('runs a full initial sync and a resize without a writer, and then needs two copies again', async () => {
      const pair = current()
      for (const node of [0, 1] as const) setCopies(pair, node, 2)
      setDesiredConfig(pair, 0, {}, { firstSync: 'Full' })
      await reconcileUntil(pair, 'synced', () => isHealthy(pair))

      for (const node of [0, 1] as const) {
        await pair.h.hosts[node].growDisk(pair.wanted[node].disk!, 41 * MIB)
        setDesiredConfig(pair, node, { sizeBytes: 40 * MIB })
      }

      await reconcileUntil(
        pair,
        'grown',
        () => stateOf(pair, 1).sizeBytes === 40 * MIB && isHealthy(pair),
      )
      expect(stateOf(pair, 0)).toMatchObject({ role: 'Secondary', copies: 2 })
      expect(isConfigured(pair, 0)).toBe(true)
    })
  })
}

/** The first node uses the volume, and both need two copies. */
async function promotedPair(pair: ReplicaPair): Promise<ReplicaPair> {
  // The long timeout lets a write start before DRBD notices a partition.
  const options = { ...pair.wanted[0].replication.options, 'net.ping-timeout': '20' }
  for (const node of [0, 1] as const) {
    setDesiredConfig(pair, node, {}, { options })
    setCopies(pair, node, 2)
  }

  setDesiredConfig(pair, 0, {}, { primary: true })
  await reconcileUntil(
    pair,
    'healthy',
    () => isHealthy(pair) && stateOf(pair, 0).role === 'Primary',
  )

  return pair
}

/** As `promotedPair`, after a first write. DRBD 9 holds that one back until the peer answers. */
async function startedPair(pair: ReplicaPair): Promise<ReplicaPair> {
  await promotedPair(pair)
  const write = beginWrite(pair, 0, 0)
  await reconcileUntil(pair, 'written', () => write.outcome === 'done')
  return pair
}

function setCopies(pair: ReplicaPair, node: Node, copies: number | undefined): void {
  const { copies: _, ...replication } = pair.wanted[node].replication
  const quorum = copies !== undefined && hasQuorumSupport(pair)
  pair.wanted[node] = {
    ...pair.wanted[node],
    replication: { ...replication, quorum, ...(copies !== undefined && { copies }) },
  }
}

function refusePeer(pair: ReplicaPair, node: Node): void {
  const { address, peers } = pair.wanted[node].replication
  const refused = peers.map((peer) => ({ ...peer, address: refusedAddress(address, peer.nodeId) }))
  setDesiredConfig(pair, node, {}, { peers: refused })
}

/** Partitions the nodes with a write in flight, and waits until both have noticed. */
async function freeze(pair: ReplicaPair, offsetBytes: number): Promise<Write> {
  pair.h.dropPackets()
  const write = beginWrite(pair, 0, offsetBytes)

  // The write must be on the primary's disk before DRBD notices the loss.
  await pair.h.pause()
  await pair.h.setNetwork(false)
  await reconcileUntil(pair, 'frozen', () => isFrozen(pair) && !isConnected(pair, 1))
  return write
}

function beginWrite(pair: ReplicaPair, node: Node, offsetBytes: number): Write {
  const write: Write = { outcome: 'pending' }
  pair.h.hosts[node].beginWrite(stateOf(pair, node), offsetBytes, TEXT).then(
    () => Object.assign(write, { outcome: 'done' }),
    () => Object.assign(write, { outcome: 'failed' }),
  )

  return write
}

function readDisk(pair: ReplicaPair, node: Node, offsetBytes: number): Promise<string> {
  return pair.h.hosts[node].readDisk(pair.wanted[node].disk!, offsetBytes, TEXT.length)
}

function hasQuorumSupport({ h }: ReplicaPair): boolean {
  return h.hosts[0].driver.abilities.quorum
}

function isConfigured(pair: ReplicaPair, node: Node): boolean {
  return pair.h.hosts[node].driver.isConfigured(pair.wanted[node])
}

function isConnected(pair: ReplicaPair, node: Node): boolean {
  return stateOf(pair, node).peers.some(isLinked)
}

function isFrozen(pair: ReplicaPair): boolean {
  return stateOf(pair, 0).suspended.some((reason) => reason === 'quorum' || reason === 'fencing')
}
