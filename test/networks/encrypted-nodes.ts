/**
 * Nodes on one switch, each a namespace with the agent's drivers for WireGuard and revoked peers.
 * wireguard-go provides the interface, so that the tests need no kernel module.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import type { DesiredItem, DesiredReplica } from '@keelson/shared/model'
import type { ItemSpec } from '@keelson/shared/node-items'
import { systemClock as clock } from '@keelson/shared/runtime'
import { createMemoryLedger, type Ledger } from '../../agent/src/ledger/index.ts'
import { endProcess, toolEnvironment } from '../../agent/src/networks/ovn/testing/namespaces.ts'
import { openRevokedPeers } from '../../agent/src/networks/revoked-peers/index.ts'
import { openWireguard } from '../../agent/src/networks/wireguard/index.ts'
import { ensureKeyPair, wireguardDirectory } from '../../agent/src/networks/wireguard/keys.ts'

/** A network namespace with a /run of its own, where wireguard-go puts its socket. */
export interface Host {
  readonly pid: number
  readonly runner: CommandRunner
  /** Runs a script, and returns its output. */
  sh(script: string): Promise<string>
  /** Starts a program that runs until the test ends, and returns its process ID. */
  serve(...command: string[]): number
}

/** A node, whose link "eth0" is on the switch. */
export interface EncryptedNode extends Host {
  readonly name: string
  readonly address: string
  /** The process ID of wireguard-go; undefined with the kernel's WireGuard. */
  readonly tunnelPid: number | undefined
  /** Stores and applies this part of the node's spec. Without one, removes the tunnel. */
  apply(spec?: Pick<ItemSpec<'wireguard'>, 'dropsPlainText' | 'encrypts'>): Promise<void>
  /** Stores a desired state without a tunnel, in which these addresses are revoked. */
  revoke(...addresses: string[]): Promise<void>
  /** Runs the periodic pass of the driver for revoked peers. */
  reconcileRevoked(): Promise<void>
  /** Opens the driver again, as a starting agent does. */
  restartAgent(): Promise<void>
}

/** Every node has a replica on this port. */
export const DRBD_PORT = 7001

const local = createLocalRunner({ clock })
const { signal } = new AbortController()

async function createHost(stack: AsyncDisposableStack): Promise<Host> {
  const script = 'mount -t tmpfs none /run && ip link set lo up && echo && exec cat'
  const holder = spawn('unshare', ['--net', '--mount', 'sh', '-c', script], {
    env: toolEnvironment,
  })

  stack.defer(() => endProcess(holder))
  await once(holder.stdout, 'data')

  const inside = ['--net', '--mount', `--target=${holder.pid}`]
  const runner: CommandRunner = {
    run: ({ args, file, ...rest }) =>
      local.run({ ...rest, file: 'nsenter', args: [...inside, file, ...args] }),
  }

  return {
    pid: holder.pid!,
    runner,
    sh: async (text) =>
      (await runner.run({ file: 'sh', args: ['-ec', text], timeoutMs: 120_000 })).stdout.trim(),
    serve(...command) {
      const env = { ...toolEnvironment, WG_I_PREFER_BUGGY_USERSPACE_TO_POLISHED_KMOD: '1' }
      const child = spawn('nsenter', [...inside, ...command], { env, stdio: 'ignore' })
      stack.defer(() => endProcess(child))
      return child.pid!
    },
  }
}

/** Starts nodes at 192.0.2.1 and up. The switch has 192.0.2.254, and sees all their frames. */
export async function startEncryptedNodes(
  stack: AsyncDisposableStack,
  count: number,
  { prefersKernel = false } = {},
): Promise<{ readonly wire: Host; readonly nodes: readonly EncryptedNode[] }> {
  const { path } = stack.use(await mkdtempDisposable(join(tmpdir(), 'keelson-transit-')))
  for (const link of ['all', 'eth0', 'keelson-wg']) {
    const directory = join(path, 'proc/sys/net/ipv4/conf', link)
    await mkdir(directory, { recursive: true })
    await writeFile(join(directory, 'rp_filter'), '0')
  }

  const wire = await createHost(stack)
  await wire.sh('ip link add br0 up type bridge; ip address add 192.0.2.254/24 dev br0')

  const probe = 'ip link add probe type wireguard && ip link delete probe && echo yes || true'
  const usesKernel = prefersKernel && (await wire.sh(probe)) === 'yes'

  const members = await Promise.all(
    Array.from({ length: count }, async (_, index) => {
      const node = `n${index + 1}`
      const { publicKey } = await ensureKeyPair(wireguardDirectory(join(path, node)))
      return { node, address: `192.0.2.${index + 1}`, publicKey }
    }),
  )

  async function startNode({ address, node }: (typeof members)[number]): Promise<EncryptedNode> {
    const host = await createHost(stack)
    await wire.sh(`ip link add ${node} up master br0 type veth peer name eth0 netns ${host.pid}`)
    await host.sh(`ip address add ${address}/24 dev eth0; ip link set eth0 up`)

    const tunnelPid = usesKernel
      ? undefined
      : host.serve('wireguard-go', '--foreground', 'keelson-wg')

    if (tunnelPid) await host.sh('until wg show keelson-wg; do sleep 0.1; done')

    const peers = members.filter((member) => member.node !== node)
    const replication = { peers: peers.map((peer) => ({ ...peer, port: DRBD_PORT })) }
    const replicas = [{ drbdPort: DRBD_PORT, replication } as unknown as DesiredReplica]
    const ledger = createMemoryLedger(node)
    const deps = { clock, node, runner: host.runner, controlPorts: [7443], sysroot: path }
    const open = () => openWireguard(ledger, { ...deps, dataDirectory: join(path, node) })
    let wireguard = await open()
    const revokedPeers = await openRevokedPeers(ledger, deps)
    let generation = 0

    function store(through: Ledger, items: readonly DesiredItem[]): Promise<void> {
      const storage = { pools: [], snapshots: [], replicas }
      return through.store({
        clusterId: 'c',
        node,
        generation: ++generation,
        ...storage,
        items,
      })
    }

    return {
      ...host,
      name: node,
      address,
      tunnelPid,
      async apply(part) {
        const spec = { address, peers, mesh: '', ...part }
        await store(wireguard.ledger, [
          { kind: 'wireguard', uid: node, intent: part ? 'Present' : 'Absent', spec },
        ])
        await wireguard.driver.apply!(signal)
      },
      async revoke(...addresses) {
        const item = {
          kind: 'revokedPeers',
          uid: 'r',
          intent: 'Present',
          spec: { addresses },
        } as const

        await store(revokedPeers.ledger, addresses.length > 0 ? [item] : [])
      },
      async reconcileRevoked() {
        await revokedPeers.driver.apply!(signal)
      },
      async restartAgent() {
        wireguard = await open()
      },
    }
  }

  return { wire, nodes: await Promise.all(members.map(startNode)) }
}
