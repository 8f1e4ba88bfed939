/**
 * `vm ssh` through the real CLI, ssh, coordinator, agent relay, OVN and sshd. The guests are
 * network namespaces, so this needs no lab node.
 */

import { execFileSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { systemClock as clock, createKeyedQueue, systemRng as rng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createOvnDriver } from '../../../agent/src/networks/ovn/driver.ts'
import {
  createTestNodes,
  type Guest,
  type TestNode,
} from '../../../agent/src/networks/ovn/testing/index.ts'
import { createSimulatedNode } from '../../../agent/src/sim/index.ts'
import { createFakeReplicationNetwork } from '../../../agent/src/storage/drbd/index.ts'
import { openConsoles } from '../../../agent/src/vms/consoles/index.ts'
import { vmModule } from '../../../agent/src/vms/index.ts'
import { createSshDialer, withSshRelay } from '../../../agent/src/vms/ssh/index.ts'
import { runCli } from '../../../cli/src/app/index.ts'
import { createTestTerminal } from '../../../cli/src/testing/index.ts'
import { execute, type Ran } from '../../e2e/cluster.ts'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { startCluster } from '../../programs/cluster.ts'
import { temporaryDirectory, until } from '../../programs/index.ts'

const AGENT = join(import.meta.dirname, '../../../agent/src/main.ts')
const started = new AsyncDisposableStack()
const tokens = new Map<string, string>()
const relayErrors: unknown[] = []
let directory: string
let nodes: readonly TestNode[]
let shopGuest: Guest

const path = (name: string): string => join(directory, name)

const ask = askerOf(async (...args) => {
  const terminal = createTestTerminal({ directory, env: { KEELSON_CONFIG: path('config.yaml') } })
  const code = await runCli(args, terminal)
  return { code, ...terminal.output, json: () => JSON.parse(terminal.output.stdout) }
})

function ssh(user: string, vm: string, command: string, ...flags: string[]): Promise<Ran> {
  const options = ['-F/dev/null', '-oBatchMode=yes', `-oUserKnownHostsFile=${path('known_hosts')}`]
  const login = ['--token', tokens.get(user)!, '-i', path('user'), ...flags]
  return execute('keelson', ['vm', 'ssh', vm, ...login, '--', ...options, command], {
    KEELSON_CONFIG: path('config.yaml'),
  })
}

async function startAgent(host: TestNode, server: string, token: string): Promise<void> {
  const { node, runDirectory, switchSocket, vswitch } = host
  const ovn = {
    ...host,
    runner: createLocalRunner(),
    datapath: () => 'netdev',
    peers: () => [],
    clusterId: () => 'c1',
  }

  const dial = createSshDialer({
    runner: vswitch.runner,
    directory: runDirectory,
    switchSocket,
    isUserspace: () => true,
    helper: [process.execPath, AGENT, 'connect'],
  })

  const agent = createSimulatedNode({
    name: node,
    rack: node,
    directory: path(node),
    address: host.tunnelAddress,
    servers: [server],
    joinToken: async () => token,
    doors: createKeyedQueue(1),
    poolBytes: 0,
    ephemeral: true,
    writtenPercent: 0,
    clock,
    rng,
    replication: createFakeReplicationNetwork({ clock, rng, syncBytesPerSecond: 1 }),
    log: createLogger({ process: 'agent', level: 'silent' }),
    itemDrivers: [
      (context) => createOvnDriver(ovn, context),
      vmModule.simulated!({ node, links: [] }),
    ],
    consoles: {
      ...withSshRelay(openConsoles(directory), dial, (error) => relayErrors.push(error)),
      capture: async () => new Uint8Array(),
    },
  })

  started.defer(agent.stop)
  await agent.start()

  // The simulated nodes have different CPUs.
  const label = `node label ${node} cpu-model.node.kubevirt.io/qemu64=true`
  await until(node, () => ask(label).catch(() => undefined))
}

/** Plugs in the guest of a running VM. It has an address, but no routes. */
async function plug(vm: string): Promise<Guest> {
  await untilPhase(ask, vm, 'RUNNING')
  const { meta, spec, status } = (await ask(`vm show ${vm}`)).virtualMachine
  const [{ ipAddresses, macAddress }] = status.interfaces
  const name = vm.replace('/', '-')
  const addresses = ipAddresses.map((one: string) => `${one}/${one.includes(':') ? 64 : 24}`)
  writeFileSync(path(`${name}.keys`), spec.cloudInit.sshKeys.join('\n'))

  const host = nodes.find(({ node }) => node === status.node)!
  return host.plug({ name, addresses, macAddress, port: `${meta.uid}-eth0` })
}

function startSshd({ name, serve }: Guest): void {
  const options = [
    `AuthorizedKeysFile=${path(`${name}.keys`)}`,
    `SetEnv=GUEST=${name}`,
    'PidFile=none',
    // Ends the session that the migration cuts off.
    'ClientAliveInterval=20',
    'StrictModes=no',
  ]

  serve(
    '/usr/sbin/sshd',
    '-D',
    '-f/dev/null',
    '-h',
    path('host'),
    ...options.map((one) => `-o${one}`),
  )
}

async function createVm(name: string, network = 'lan'): Promise<Guest> {
  const line = `vm create ${name} --cpu 1 --memory 1GiB --network ${network} --login-user root --cpu-model qemu64`
  await until('a node that fits', () => ask(line).catch(() => undefined))
  return plug(name)
}

beforeAll(async () => {
  directory = started.use(await temporaryDirectory()).path
  mkdirSync('/run/sshd', { recursive: true })

  for (const key of ['host', 'user']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path(key)])
  }

  const { joinToken: token, servers } = started.use(await startCluster({ directory }))
  const server = servers[0]!
  await ask('cluster settings set node.offline-after=2m')

  const world = await createTestNodes(2)
  started.defer(world.stop)
  nodes = world.hosts

  // Both tenants' guests start on the first node, with the same address.
  await startAgent(nodes[0]!, server, token)

  for (const tenant of ['shop', 'blog']) {
    await ask(`tenant create ${tenant}`)
    await ask(`ssh-key create laptop --from user.pub --tenant ${tenant}`)
    await ask(`network create lan --subnet 10.1.0.0/24 --tenant ${tenant}`)
    tokens.set(
      tenant,
      (await ask(`cluster token create --user ${tenant} --role admin --tenant ${tenant}`)).token,
    )
  }

  tokens.set('viewer', (await ask('cluster token create --user viewer --role viewer')).token)
  shopGuest = await createVm('shop/web')
  startSshd(await createVm('blog/web'))
  await startAgent(nodes[1]!, server, token)
})
afterAll(() => started.disposeAsync())

function relayPorts(): readonly string[] {
  return nodes.flatMap(({ vswitch }) => vswitch.ip('-o', 'link').match(/ssh[\da-f]{12}/g) ?? [])
}

it('"vm ssh" reports a guest that does not answer on port 22 in time, and connects if sshd starts while it waits', async () => {
  const { stderr } = await ssh('shop', 'web', 'true', '--timeout', '10s')
  expect(stderr).toContain('did not answer on port 22')
  await expect.poll(relayPorts).toEqual([])

  const login = ssh('shop', 'web', 'echo $GUEST; exit 42')
  await expect.poll(relayPorts).toHaveLength(1)
  startSshd(shopGuest)
  expect(await login).toMatchObject({ code: 42, stdout: 'shop-web\n' })
})

it('"vm ssh" refuses other tenants and viewers, and records logins in the audit log', async () => {
  expect(await ssh('blog', 'web', 'echo $GUEST')).toMatchObject({ code: 0, stdout: 'blog-web\n' })
  await expect(ask(`vm ssh --stdio shop/web --token ${tokens.get('blog')}`)).rejects.toThrow(
    'NOT_FOUND',
  )
  await expect(ask(`vm ssh --stdio shop/web --token ${tokens.get('viewer')}`)).rejects.toThrow(
    'PERMISSION_DENIED',
  )
  expect(JSON.stringify(await ask('audit list --method OpenSsh --tenant shop'))).toContain('web')
})

it('"vm ssh" reaches a guest behind a closed security group, which still blocks other guests', async () => {
  await ask('node cordon h2')
  const neighbor = await createVm('shop/other')
  await ask('node uncordon h2')

  const banner = (): Promise<string> =>
    neighbor.run('timeout', '3', 'bash', '-c', 'head -c 3 </dev/tcp/10.1.0.2/22').catch(() => '')

  await expect.poll(banner).toBe('SSH')
  await ask('security-group create closed --in tcp:443 --out tcp:22 --tenant shop')
  await expect.poll(banner).toBe('')
  expect(await ssh('shop', 'web', 'echo $GUEST')).toMatchObject({ code: 0, stdout: 'shop-web\n' })
})

it('"vm ssh" transfers more data than the flow control window holds, in both directions', async () => {
  const data = randomBytes(3 << 20)
  writeFileSync(path('sent'), data)

  const keelson = join(import.meta.dirname, '../../../keelson')
  const options = `-F/dev/null -oUserKnownHostsFile=${path('known_hosts')} -i ${path('user')}`
  const line = `${keelson} vm ssh shop/web -- ${options} cat <${path('sent')} >${path('received')}`
  expect(
    await execute('/bin/sh', ['-c', line], { KEELSON_CONFIG: path('config.yaml') }),
  ).toMatchObject({ code: 0 })
  expect(hash('sha256', readFileSync(path('received')))).toBe(hash('sha256', data))
})

it('an SSH session ends when the VM migrates, and a new session reaches the VM on its new node', async () => {
  const session = ssh('shop', 'web', `touch ${path('connected')}; cat`)
  await expect.poll(() => existsSync(path('connected'))).toBe(true)
  await ask('vm migrate shop/web --to h2')
  expect((await session).stderr).toContain('has migrated or stopped')
  await shopGuest.unplug()
  startSshd(await plug('shop/web'))
  expect(await ssh('shop', 'web', 'echo $GUEST')).toMatchObject({ code: 0, stdout: 'shop-web\n' })
})

it('"vm ssh" works on an isolated IPv6 network, and leaves nothing behind', async () => {
  await ask('network create six --subnet fd00:1::/64 --isolate --tenant shop')
  startSshd(await createVm('shop/six', 'six'))
  expect(await ssh('shop', 'six', 'echo $GUEST')).toMatchObject({ code: 0, stdout: 'shop-six\n' })
  await expect.poll(relayPorts).toEqual([])
  expect(relayErrors).toEqual([])
})
