/**
 * Gives the nodes of a lab three coordinators with etcd, systemd and sshd. Those run in containers,
 * which cost no emulated CPU. Nodes reach them at their own addresses, through relays.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { pipeline } from 'node:stream'
import { expect } from 'vitest'
import { askerOf } from '../../machines/life.ts'
import type { Ran } from '../../programs/execute.ts'
import { AGENT_DATA } from '../cluster.ts'
import { type Container, type Containers, startContainers } from '../containers.ts'
import { type Lab, OUTSIDE } from '../index.ts'

const ROOT = resolve(import.meta.dirname, '../../..')
const NAMES = ['a', 'b', 'c']
const API_PORT = 7443

/** The control plane, and the CLI on its workstation. */
export interface ContainerControlPlane extends AsyncDisposable {
  readonly site: Containers
  readonly servers: readonly Container[]
  run(...args: string[]): Promise<Ran>
  /** Starts an agent on each node, and waits until all are online with their disks. */
  join(lab: Lab, agentFlags: readonly string[]): Promise<void>
}

/** Sets the servers up as `cluster init` does. */
export async function startContainerControlPlane(): Promise<ContainerControlPlane> {
  await using onFailure = new AsyncDisposableStack()
  const release = execFileSync(join(ROOT, 'deploy/pack-coordinator'), { encoding: 'utf8' })
  const site = await startContainers({ names: NAMES })
  onFailure.defer(() => site.stop())

  const servers = NAMES.map((name) => site.server(name))
  await copyFile(release.trim(), join(site.directory, 'this.tgz'))
  const script = join(import.meta.dirname, 'set-up-control-plane.ts')
  const members = servers.map(({ address, name }) => `${name}=${address}`)
  const setUp = await site.exec([process.execPath, script, 'this.tgz', ...members])
  expect(setUp.code, setUp.stderr).toBe(0)

  async function run(...args: string[]): Promise<Ran> {
    const { code, stderr, stdout } = await site.run(args)
    return { code: code ?? 1, stderr, stdout, json: () => JSON.parse(stdout) }
  }

  const relays: string[] = []
  for (const { address } of servers) {
    const port = await relayTo(site, address, onFailure)
    relays.push(`ip address add ${address}/32 dev lo
      setsid socat TCP-LISTEN:${API_PORT},bind=${address},fork,reuseaddr TCP:${OUTSIDE}:${port} \\
        </dev/null >/dev/null 2>&1 &`)
  }

  async function joinNodes({ hosts }: Lab, agentFlags: readonly string[]): Promise<void> {
    const ask = askerOf(run)
    const { token } = await ask('cluster join-token create')
    const endpoints = servers.map(({ address }) => `${address}:${API_PORT}`).join()

    for (const { address, name, ok } of hosts) {
      await ok('umask 077 && cat >/etc/keelson-token', { input: token })
      await ok(`${relays.join('\n')}
        setsid /opt/keelson/keelson-agent run --data ${AGENT_DATA} --node ${name} \\
          --server ${endpoints} --join-token-file /etc/keelson-token \\
          --replication-address ${address} --label topology.kubernetes.io/rack=r-${name} \\
          ${agentFlags.join(' ')} </dev/null >>/var/log/keelson-agent.log 2>&1 &`)
    }

    for (const { name } of hosts) {
      const disks = async (): Promise<string> =>
        (await run('node', 'hardware', 'show', name, '--section', 'disks', '-o', 'json')).stdout

      await expect.poll(disks, { interval: 5_000 }).toContain('DISK_USAGE_FREE')
    }
  }

  const started = onFailure.move()
  return {
    site,
    servers,
    run,
    join: joinNodes,
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  }
}

/** Returns a port of this machine's loopback address, which the nodes reach as `OUTSIDE`. */
async function relayTo(site: Containers, address: string, stack: AsyncDisposableStack) {
  const connect = ['netns', 'exec', site.namespace, 'socat', '-', `TCP:${address}:${API_PORT}`]
  const stopped = new AbortController()
  const server = createServer({ noDelay: true }, (socket) => {
    const { signal } = stopped
    const child = spawn('ip', connect, { stdio: ['pipe', 'pipe', 'ignore'], signal })
    child.on('error', () => socket.destroy())
    child.on('close', () => socket.destroy())
    pipeline(socket, child.stdin, () => undefined)
    pipeline(child.stdout, socket, () => undefined)
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  stack.defer(() => {
    stopped.abort()
    server.close()
  })

  return (server.address() as AddressInfo).port
}
