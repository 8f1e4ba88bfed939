/** Simulates the connections between agents, and libvirt's part of a live migration. */
import { Server } from 'node:net'
import { type Duplex, PassThrough } from 'node:stream'
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import type { MigrationSockets } from '../../../agent/src/vms/migration/index.ts'
import type { Guest, Hypervisor } from './hypervisor.ts'
import { observe } from './libvirt.ts'

/** One run of a node's agent. */
export interface PeerAgent {
  readonly node: string
  readonly hypervisor: Hypervisor
  readonly isAlive: () => boolean
}

/** An agent's end of the network. */
export interface MigrationEndpoint {
  readonly sockets: MigrationSockets
  /** Runs `virsh migrate` through the proxy at `socket`. */
  migrate(guest: Guest, socket: string): Promise<void>
}

/** Connects an agent to the others. */
export type PeerNetwork = (agent: PeerAgent) => MigrationEndpoint

interface Listener extends PeerAgent {
  readonly handlers: Parameters<MigrationSockets['listenForPeers']>[0]
}

interface Migration {
  readonly guest: Guest
  readonly source: Hypervisor
  readonly target: Hypervisor
  readonly isConnected: () => boolean
  readonly onFinish: () => void
}

const MAX_LATENCY_MS = 20
const ROUND_MS = 500

/** Migrations share the links that replication uses. */
export function createPeerNetwork(
  clock: Clock,
  rng: Rng,
  isLinked: (a: string, b: string) => boolean,
): PeerNetwork {
  const listeners = new Map<string, Listener>()
  const streamTargets = new WeakMap<Duplex, Listener>()

  return (agent) => {
    const proxies = new Map<string, { connect: () => Promise<Duplex>; onFinish: () => void }>()

    function reaches(peer: Listener): boolean {
      const isListening = peer.isAlive() && listeners.get(peer.node) === peer
      return isListening && agent.isAlive() && isLinked(agent.node, peer.node)
    }

    async function travel(peer: Listener | undefined): Promise<Listener> {
      await sleep(clock, rng.next() * MAX_LATENCY_MS)
      if (peer && reaches(peer)) return peer
      throw new KeelsonError('UNAVAILABLE', 'the peer node does not answer')
    }

    const sockets: MigrationSockets = {
      async listenForPeers(handlers) {
        const listener: Listener = { ...agent, handlers }
        listeners.set(agent.node, listener)

        return {
          async close() {
            if (listeners.get(agent.node) === listener) listeners.delete(agent.node)
          },
        }
      },
      async callPeer({ node }, path, { signal }, first) {
        const peer = await travel(listeners.get(node))
        await first?.()
        signal.throwIfAborted()

        await travel(peer)

        // The response can be lost after the request has taken effect.
        return peer.handlers.answer(agent.node, path).finally(() => travel(peer))
      },
      async openPeerStream({ node }, path) {
        const peer = await travel(listeners.get(node))
        const { stream } = await peer.handlers.connect(agent.node, path)
        streamTargets.set(stream, peer)
        return stream
      },
      openDirectRoute: async () => ({
        flags: [],
        release: async () => undefined,
        disconnect: async () => undefined,
      }),
      async openMigrationProxy(path, connect, onFinish) {
        proxies.set(path, { connect, onFinish })
        return new Server()
      },
      findLibvirtSocket: async (uri) => uri,
      connect: () => new PassThrough(),
    }

    async function migrate(guest: Guest, socket: string): Promise<void> {
      const { connect, onFinish } = proxies.get(socket)!
      const stream = await connect()
      const peer = streamTargets.get(stream)!

      await runMigration(clock, rng, {
        guest,
        source: agent.hypervisor,
        target: peer.hypervisor,
        isConnected: () => reaches(peer),
        onFinish,
      }).finally(() => stream.emit('close'))
    }

    return { sockets, migrate }
  }
}

/** libvirt's phases Prepare, Perform, Finish and Confirm, with --suspend and --undefinesource. */
async function runMigration(clock: Clock, rng: Rng, migration: Migration): Promise<void> {
  const { guest, isConnected, source, target } = migration
  const { uid } = guest
  const domain = source.domains.get(uid)
  if (!domain || !source.isAlive(guest)) throw new KeelsonError('ABORTED', 'domain is not running')

  const copy = target.start(uid, { ...domain, definition: observe(source, uid)! }, 'Libvirt')
  const job = new AbortController()
  guest.migration = job
  copy.migration = job

  async function round(): Promise<void> {
    await sleep(clock, rng.next() * ROUND_MS)

    if (isConnected() && source.isAlive(guest) && target.isAlive(copy) && !job.signal.aborted) {
      return
    }

    throw new KeelsonError('ABORTED', 'the migration job has failed')
  }

  try {
    do await round()
    while (guest.isBusy || rng.next() < 0.9)

    source.setPaused(guest, 'Libvirt')
    do await round()
    while (guest.disks.some(({ isWriting }) => isWriting))
  } catch (error) {
    if (target.isAlive(copy)) target.stop(uid, 'Failed')
    if (guest.pausedBy === 'Libvirt') source.setPaused(guest, undefined)

    guest.migration = undefined
    throw error
  }

  target.domains.set(uid, { ...domain })
  copy.migration = undefined
  await sleep(clock, rng.next() * ROUND_MS)

  // Without the reply to Finish, libvirt leaves both sides paused.
  if (!isConnected() || !source.isAlive(guest)) {
    guest.migration = undefined
    throw new KeelsonError('UNAVAILABLE', 'lost connection to the destination host')
  }

  migration.onFinish()
  source.stop(uid, 'Moved')
  source.domains.delete(uid)
  await sleep(clock, rng.next() * ROUND_MS)
}
