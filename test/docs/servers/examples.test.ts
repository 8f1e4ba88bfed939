/**
 * Runs the examples that log in to servers. The coordinator, its etcd and the agents are real. The
 * servers only answer scripts, so no example can change this machine.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { basename } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { PINS } from '../../../cli/src/servers/index.ts'
import { startEtcd } from '../../../coordinator/src/store/etcd/fixture.ts'
import { type StartedCluster, startCluster } from '../../programs/cluster.ts'
import { access, type Program } from '../../programs/index.ts'
import { startFakeTalos } from '../../talos/machine-api.ts'
import type { ParsedCommand } from '../command-lines.ts'
import { examplesAt } from '../example-sites.ts'
import { expectSuccess, type Surroundings } from '../run-example.ts'
import { replyOf } from './debian-server.ts'
import { type ScriptedSsh, startScriptedSsh } from './scripted-ssh.ts'
import { addressOf, NODES, type RunningCluster, SERVERS, serverFor } from './situations.ts'

const SNAPSHOT = Buffer.from('etcd snapshot')
const DOWNLOADS = PINS.map(({ url }) => `downloads/${basename(url)}`)
const CHECKSUM = createHash('sha256').update('program').digest('hex')

const { true: reinstallations, false: others } = Object.groupBy(
  await examplesAt('servers'),
  (line) => String(line.includes('--reinstalled')),
)

const stack = new AsyncDisposableStack()
const servers = new Map<string, ScriptedSsh>()
const agents = new Map<string, Program>()
let cluster: StartedCluster
let surroundings: Surroundings
let command: ParsedCommand

const endpointOf = (name: string): string => `127.0.0.1:${servers.get(name)!.port}`

async function startNodes(): Promise<RunningCluster> {
  const etcd = stack.use(await startEtcd())
  // High test load must not end the leader's lease.
  cluster = stack.use(await startCluster({ etcd: [etcd.endpoint], flags: ['--lease-seconds=300'] }))

  for (const name of NODES) {
    agents.set(name, cluster.startAgent(name, `--data=${cluster.path(name)}`))
  }

  await cluster.untilOnline(NODES.length)

  return {
    clusterId: (await readFile(cluster.path('coordinator/cluster-id'), 'utf8')).trim(),
    authorityPem: (await access(cluster.config)).authority,
    bootId: await readFile('/proc/sys/kernel/random/boot_id', 'utf8'),
  }
}

async function startServers(running: RunningCluster): Promise<void> {
  for (const name of SERVERS) {
    const server = await startScriptedSsh((script) =>
      replyOf(serverFor(command, name, namesServer(name), running), script),
    )

    servers.set(name, stack.use(server))
  }

  // Without a saved address, the CLI would log in at the one that the agent reports.
  const hosts = NODES.map((node) => ({ node, ssh: `ssh://${endpointOf(node)}`, key: '' }))
  await writeFile(cluster.path('hosts.yaml'), stringify({ hosts }))
}

function namesServer(name: string): boolean {
  const { servers, url } = command.values
  return [servers, url].flat().some((one) => String(one).endsWith(endpointOf(name)))
}

function localize(line: string): string {
  // Building the real programs takes long, and a dry run only reads their files.
  return line
    .replace(/^(cluster init|node add|node upgrade)/, '$& --agent program')
    .replace(/^cluster upgrade/, '$& --release program')
    .replace(' --from /srv/downloads', '')
    .replace(/^platform (install|upgrade)/, '$& --from downloads --checksums downloads/SHA256SUMS')
    .replace(/(?<=ssh:\/\/(?:\w+@)?)(?:n|10\.0\.0\.)(\d)\b/g, (_, n) => endpointOf(`n${n}`))
    .replace(/\b10\.0\.0\.(\d)\b/, (_, number) => addressOf(`n${number}`))
    .replace(/(?<=^platform remove --node )n4/, 'n7')
}

beforeAll(async () => {
  await startServers(await startNodes())

  // `cluster init` tests the API port of each new coordinator from the workstation.
  const listener = stack.use(createServer((socket) => socket.destroy()))
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  const { port } = listener.address() as AddressInfo

  surroundings = {
    site: 'servers',
    config: cluster.config,
    routes: Object.fromEntries(SERVERS.map((name) => [`${addressOf(name)}:7443`, port])),
    clientConfigs: ['talosconfig'],
    files: {
      '.ssh/config': 'StrictHostKeyChecking accept-new\nUserKnownHostsFile /dev/null',
      'cluster.yaml': stringify({
        servers: NODES.slice(0, 3).map((name) => `ssh://${endpointOf(name)}`),
        disks: 'blank',
      }),
      'hour-09.snapshot': Buffer.concat([SNAPSHOT, createHash('sha256').update(SNAPSHOT).digest()]),
      ...Object.fromEntries(DOWNLOADS.map((path) => [path, 'program'])),
      'downloads/SHA256SUMS': DOWNLOADS.map((path) => `${CHECKSUM}  ${path}\n`).join(''),
      'keelson.backup': '{}',
      program: 'program',
      talosconfig: stack.use(await startFakeTalos([])).talosconfig,
    },
    localize,
    async arrange(next) {
      command = next
    },
  }
})
afterAll(() => stack.disposeAsync())

afterEach(() => {
  const unanswered = [...servers.values()].flatMap((server) => server.unanswered)
  expect([...new Set(unanswered)], 'scripts that debian-server.ts lacks').toEqual([])
})

it('the documented example commands that connect to servers succeed while all nodes are online', () =>
  expectSuccess(surroundings, others!))

it('the documented example commands for a reinstalled node succeed', async () => {
  await agents.get('n2')!.stop()
  await cluster.untilOnline(NODES.length - 1)

  await expectSuccess(surroundings, reinstallations!)
})
