/** Hosts that reach the leader by a standby, through the real programs. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { access, start, temporaryDirectory, until } from '../programs/index.ts'
import { execute } from './cluster.ts'

/** So many that some choose the standby first, whatever the ports are. */
const HOSTS = 24

async function startCluster(directory: string, endpoint: string) {
  const config = join(directory, 'config.yaml')
  const ports = [await freePort(2), await freePort(2)]
  const servers = ports.map((port) => `127.0.0.1:${port}`).join(',')
  const run = (...args: Parameters<typeof start>) => {
    const program = start(...args)
    onTestFinished(() => program.stop('SIGKILL'))
    return program
  }
  const serve = (port: number, context: string) => ({
    program: run('keelson-coordinator', [
      'run',
      '--data',
      join(directory, String(port)),
      '--listen',
      `127.0.0.1:${port}`,
      '--servers',
      servers,
      '--store',
      `etcd://${endpoint}`,
      '--spread-from',
      '0',
      '--metrics-listen',
      String(port + 1),
      '--cli-context',
      context,
      '--log-level',
      'warn',
    ]),
    async gauge(name: string): Promise<number | undefined> {
      const text = await fetch(`http://127.0.0.1:${port + 1}/metrics`).then(
        (response) => response.text(),
        () => '',
      )
      const [, value] = new RegExp(`^keelson_${name} (\\d+)$`, 'm').exec(text) ?? []
      return value === undefined ? undefined : Number(value)
    },
  })
  const leader = serve(ports[0]!, config)
  await access(config)
  const standby = serve(ports[1]!, '')
  await until('the standby', () => standby.gauge('forwarded_sessions'))
  const keelson = (...args: string[]) => execute('keelson', args, { KEELSON_CONFIG: config })
  const { token } = (await keelson('cluster', 'join-token', 'create', '-o', 'json')).json()
  await writeFile(join(directory, 'token'), token, { mode: 0o600 })
  run('keelson-sim-agent', [
    'run',
    '--data',
    join(directory, 'hosts'),
    '--server',
    servers,
    '--ephemeral',
    '--join-token-file',
    join(directory, 'token'),
    '--count',
    String(HOSTS),
  ])
  return { keelson, leader, standby }
}

it('hosts go to the leader when their standby hangs, and none is judged offline', async () => {
  await using directory = await temporaryDirectory()
  await using etcd = await startEtcd()
  const { keelson, leader, standby } = await startCluster(directory.path, etcd.endpoint)
  const areAllIn = async () => (await leader.gauge('agent_sessions')) === HOSTS || undefined
  await until('all hosts', areAllIn)
  expect(await standby.gauge('forwarded_sessions')).toBeGreaterThan(0)

  async function untilAllAreSeenIn(delayMs: number): Promise<void> {
    const dueAt = Date.now() + delayMs
    await until('no host to be silent', async () => {
      const { nodes } = (await keelson('node', 'list', '-o', 'json')).json()
      type Node = { readonly status: { readonly lastSeenAt: string } }
      return nodes.every(({ status }: Node) => Date.parse(status.lastSeenAt) > dueAt) || undefined
    })
  }
  standby.program.setPaused(true)
  // Longer than a host may be silent.
  await untilAllAreSeenIn(9_000)
  await standby.program.stop('SIGKILL')
  await untilAllAreSeenIn(1_000)
  await until('all hosts', areAllIn)
  const { stdout } = await keelson('event', 'list', '-o', 'json')
  expect(stdout).toContain('NodeOnline')
  expect(stdout).not.toContain('NodeOffline')
})
