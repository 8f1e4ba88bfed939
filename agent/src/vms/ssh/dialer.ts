/**
 * Connects to the SSH port of a guest. Tenants' addresses overlap, so each network gets a network
 * namespace on its relay port, which exists only while it has connections.
 */

import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { isIP, isIPv6, type Socket } from 'node:net'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, connectInNamespace } from '@keelson/shared/exec'
import type { SshTarget } from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'
import { sshRelayPort } from '../../networks/ovn/index.ts'
import { ownCommand } from '../../processes/index.ts'
import { DISABLE_ROUTING } from '../metadata/index.ts'

export interface SshDialerDeps {
  readonly runner: CommandRunner
  /** The directory of the agent's OVN daemons, which is unique among the agents on a computer. */
  readonly directory: string
  readonly switchSocket: string
  /** Whether Open vSwitch forwards packets without the kernel module. */
  readonly isUserspace: () => boolean
  /** The command that runs `handOverConnection`. */
  readonly helper: readonly string[]
}

/** Connects, runs `use`, and closes the socket. Skips `use` if the guest accepts no connection. */
export type DialSsh = (
  target: SshTarget,
  signal: AbortSignal,
  use: (socket: Socket) => Promise<void>,
) => Promise<void>

const SSH_PORT = 22
const TIMEOUT_MS = 30_000

/**
 * The SSH dialer's dependencies on a real node. `helper` is the command line that runs the agent's
 * own "connect" subcommand. A single executable (`isSea`) needs no script path in it.
 */
export function sshDialerDepsOf(
  runner: CommandRunner,
  sysroot: string,
  directory: string,
): SshDialerDeps {
  return {
    runner,
    directory,
    switchSocket: join(sysroot, 'run/openvswitch/db.sock'),
    isUserspace: () => !existsSync(join(sysroot, 'sys/module/openvswitch')),
    helper: [...ownCommand(), 'connect'],
  }
}

/**
 * Returns a function that connects to a guest's SSH port. Tenants' addresses overlap, so it
 * connects from a network namespace attached to the guest's network, which exists only while it has
 * connections. Namespaces left by an earlier agent process are removed at the start.
 */
export function createSshDialer(deps: SshDialerDeps): DialSsh {
  const prefix = `keelson-ssh-${hash('sha256', deps.directory).slice(0, 8)}-`

  // All work uses the same queue key, so namespace changes run one at a time.
  const queue = createKeyedQueue(1)
  const serialized = (work: () => Promise<void>): Promise<void> => queue.run('', work)

  /** Open connections by namespace. */
  const connectionCounts = new Map<string, number>()
  const linkOf = (namespace: string): string => `ssh${hash('sha256', namespace).slice(0, 12)}`
  const run = (file: string, ...args: string[]): Promise<unknown> =>
    deps.runner.run({ file, args, timeoutMs: TIMEOUT_MS })

  const vsctl = (...args: string[]): Promise<unknown> =>
    run('ovs-vsctl', `--db=unix:${deps.switchSocket}`, '--timeout=20', ...args)

  /** Deletes this agent's SSH namespaces that have no connections, with their ports and links. */
  async function removeUnusedNamespaces(): Promise<void> {
    for (const name of await readdir('/run/netns').catch(() => [])) {
      if (!name.startsWith(prefix) || connectionCounts.has(name)) continue

      await vsctl('--if-exists', 'del-port', linkOf(name))

      // Delete the veth link explicitly, because the kernel removes a deleted namespace's links
      // only later. The link is missing if its setup was interrupted.
      await run('ip', 'link', 'delete', linkOf(name)).catch(() => undefined)
      await run('ip', 'netns', 'delete', name)
    }
  }

  /**
   * Creates a network namespace, and attaches it with a veth pair to the OVN port that the tenant
   * network has for relayed SSH connections.
   */
  async function createNamespace(
    name: string,
    { mtuBytes, networkKey, networkUid }: SshTarget,
  ): Promise<void> {
    const link = linkOf(name)
    const port = sshRelayPort(networkUid, networkKey)
    const mtu = ['mtu', String(mtuBytes)]

    // An interrupted setup may have left a namespace with this name.
    await removeUnusedNamespaces()
    await run('ip', 'netns', 'add', name)
    await run('ip', 'netns', 'exec', name, 'sh', '-ec', DISABLE_ROUTING)

    const peer = ['peer', 'name', 'eth0', 'netns', name]
    await run('ip', 'link', 'add', link, ...mtu, 'up', 'type', 'veth', ...peer)
    await run('ip', '-n', name, 'link', 'set', 'eth0', 'address', port.macAddress, ...mtu, 'up')

    // The userspace datapath does not complete offloaded checksums.
    if (deps.isUserspace()) {
      await run('ip', 'netns', 'exec', name, 'ethtool', '-K', 'eth0', 'tx', 'off')
    }

    const id = `external_ids:iface-id=${JSON.stringify(port.name)}`
    await vsctl('--may-exist', 'add-port', 'br-keelson', link, '--', 'set', 'Interface', link, id)
  }

  /**
   * Makes the guest's `address` reachable from the namespace `name`, by adding the source address,
   * a host route and a neighbor entry.
   */
  async function addRoute(
    name: string,
    { address, macAddress, sourceAddress }: SshTarget,
  ): Promise<void> {
    const replace = (object: string, key: string, ...args: string[]): Promise<unknown> =>
      run('ip', '-n', name, object, 'replace', key, 'dev', 'eth0', ...args)

    // An earlier connection may have used the guest's present address as its source address. Remove
    // it from the namespace, or packets for the guest would be delivered locally.
    await run('ip', '-n', name, 'address', 'flush', 'dev', 'eth0', 'to', address)
    await replace('address', sourceAddress, ...(isIPv6(sourceAddress) ? ['nodad'] : []))
    await replace('route', address, 'src', sourceAddress)

    // A static entry, so that no other guest can answer for the address.
    await replace('neighbor', address, 'lladdr', macAddress)
  }

  // If this fails, the first connection tries again and reports the error.
  serialized(removeUnusedNamespaces).catch(() => undefined)

  return async (target, signal, use) => {
    const { address, networkUid, sourceAddress } = target
    if (!isIP(address) || !isIP(sourceAddress) || !/^[\da-f-]+$/.test(networkUid)) {
      throw new KeelsonError('INVALID_ARGUMENT', 'the SSH target is malformed')
    }

    const name = prefix + networkUid
    await serialized(async () => {
      signal.throwIfAborted()
      if (!connectionCounts.has(name)) await createNamespace(name, target)

      await addRoute(name, target)
      connectionCounts.set(name, (connectionCounts.get(name) ?? 0) + 1)
    })

    try {
      const socket = await connectInNamespace(
        name,
        { address, port: SSH_PORT },
        deps.helper,
        signal,
      )
      if (socket) await use(socket).finally(() => socket.destroy())
    } finally {
      await serialized(async () => {
        const remaining = connectionCounts.get(name)! - 1
        if (remaining > 0) connectionCounts.set(name, remaining)
        else connectionCounts.delete(name)

        await removeUnusedNamespaces()
      })
    }
  }
}
