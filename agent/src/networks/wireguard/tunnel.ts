/**
 * Creates and removes the node's WireGuard interface, configures its peers, and reports those
 * without a recent handshake.
 */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { type ItemSpec, type ItemStatus, WIREGUARD_PORT } from '@keelson/shared/node-items'
import type { Clock } from '@keelson/shared/runtime'
import { findLink, listLinks, removeTunnel, runBatch, TIMEOUT_MS } from './ip.ts'
import { ensureKeyPair, wireguardDirectory } from './keys.ts'
import { INTERFACE, tunnelCommands } from './routing.ts'

/** What the tunnel uses on the node. */
export interface TunnelDeps {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly sysroot: string
  readonly dataDirectory: string
}

/** Both methods are idempotent. */
export interface Tunnel {
  ensure(spec: ItemSpec<'wireguard'>): Promise<ItemStatus<'wireguard'>>
  /** Also deletes the key. */
  remove(): Promise<void>
}

/** Keepalives cause handshakes, which prove a path before traffic depends on it. */
const KEEPALIVE_SECONDS = 25
/** A session lasts at most three minutes, and the next keepalive starts another. */
const HANDSHAKE_AGE_MS = 240_000
const MAX_REPORTED_PEERS = 50

/** Changes nothing until it is called. */
export function createTunnel({ clock, dataDirectory, runner, sysroot }: TunnelDeps): Tunnel {
  const directory = wireguardDirectory(dataDirectory)
  let loadedConfig = ''

  async function wg(...args: string[]): Promise<string> {
    return (await runner.run({ file: 'wg', args, timeoutMs: TIMEOUT_MS })).stdout
  }

  async function load(config: string): Promise<void> {
    const path = join(directory, 'wg.conf')
    await writeFile(path, config, { mode: 0o600 })
    await wg('syncconf', INTERFACE, path)
    loadedConfig = config
  }

  async function findUnreached({ peers }: ItemSpec<'wireguard'>): Promise<readonly string[]> {
    const lines = (await wg('show', INTERFACE, 'latest-handshakes')).split('\n')
    const recent = lines
      .map((line) => line.split('\t'))
      .filter(([, seconds]) => clock.now() - Number(seconds) * 1_000 < HANDSHAKE_AGE_MS)

    const reached = new Set(recent.map(([publicKey]) => publicKey))
    return peers.filter(({ publicKey }) => !reached.has(publicKey)).map(({ node }) => node)
  }

  return {
    async ensure(spec) {
      const links = await listLinks(runner)
      const link = findLink(links, spec.address)
      if (!links.some(({ ifname }) => ifname === INTERFACE)) {
        loadedConfig = ''
        await runBatch(runner, [`link add ${INTERFACE} type wireguard`])
      }

      const { privateKey, publicKey } = await ensureKeyPair(directory)
      const config = renderConfig(spec, privateKey)
      if (config !== loadedConfig) await load(config)

      await runBatch(runner, tunnelCommands(spec, link.mtu))

      // The route back to the sender of a Geneve packet is never the tunnel.
      if (await hasStrictFilter(sysroot, INTERFACE)) await loosenFilter(runner)
      if (!spec.encrypts) await refuseStrictFilter(sysroot, link.ifname)

      const unreached = await findUnreached(spec)
      // The interface may have been changed manually.
      if (unreached.length > 0) loadedConfig = ''
      return { publicKey, unreached: unreached.slice(0, MAX_REPORTED_PEERS) }
    },
    async remove() {
      await removeTunnel(runner)
      await rm(directory, { recursive: true, force: true })
    },
  }
}

function renderConfig({ peers }: ItemSpec<'wireguard'>, privateKey: string): string {
  return [
    '[Interface]',
    `PrivateKey = ${privateKey}`,
    `ListenPort = ${WIREGUARD_PORT}`,
    ...peers.flatMap(({ address, publicKey }) => [
      '[Peer]',
      `PublicKey = ${publicKey}`,
      `Endpoint = ${address}:${WIREGUARD_PORT}`,
      `AllowedIPs = ${address}/32`,
      `PersistentKeepalive = ${KEEPALIVE_SECONDS}`,
    ]),
    '',
  ].join('\n')
}

async function hasStrictFilter(sysroot: string, link: string): Promise<boolean> {
  const read = async (name: string): Promise<number> =>
    Number(await readFile(join(sysroot, filterPath(name)), 'utf8'))

  return Math.max(await read('all'), await read(link)) === 1
}

function filterPath(link: string): string {
  return `/proc/sys/net/ipv4/conf/${link}/rp_filter`
}

/** The kernel takes the higher of the link's value and the global one, and 2 means loose. */
async function loosenFilter(runner: CommandRunner): Promise<void> {
  await runner.run({
    file: 'tee',
    args: [filterPath(INTERFACE)],
    input: '2',
    timeoutMs: TIMEOUT_MS,
  })
}

/** During a rollout, packets arrive on the plain link while the route back is the tunnel. */
async function refuseStrictFilter(sysroot: string, link: string): Promise<void> {
  if (await hasStrictFilter(sysroot, link)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `strict reverse-path filtering on ${link} would drop traffic: set net.ipv4.conf.all.rp_filter=2`,
    )
  }
}
