/** The kernel's routing decisions, in a network namespace that has no WireGuard interface. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import type { DesiredReplica, DesiredState, Intent } from '@keelson/shared/model'
import { systemClock as clock } from '@keelson/shared/runtime'
import { beforeEach, expect, it } from 'vitest'
import { createMemoryLedger, type Ledger, openFileLedger } from '../../ledger/index.ts'
import { openWireguard } from './driver.ts'
import { runBatch } from './ip.ts'
import { ensureKeyPair } from './keys.ts'

const { signal } = new AbortController()
const local = createLocalRunner({ clock })
const runner: CommandRunner = {
  run: ({ args, file, ...rest }) =>
    local.run({ ...rest, file: 'nsenter', args: [namespace, file, ...args] }),
}

let namespace: string
let dataDirectory: string

beforeEach(async () => {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo ready; exec cat'])
  await once(holder.stdout, 'data')
  namespace = `--net=/proc/${holder.pid}/ns/net`
  dataDirectory = await mkdtemp(join(tmpdir(), 'keelson-wireguard-'))
  await runBatch(runner, ['link set lo up', 'route add default dev lo'])

  return async () => {
    holder.stdin.end()
    await Promise.all([once(holder, 'exit'), rm(dataDirectory, { recursive: true })])
  }
})

function open(ledger: Ledger, through: CommandRunner = runner): ReturnType<typeof openWireguard> {
  const node = { clock, dataDirectory, node: 'n1', controlPorts: [7443], sysroot: '/' }
  return openWireguard(ledger, { ...node, runner: through })
}

function desired(address = '192.0.2.2', port = 7001, intent: Intent = 'Present'): DesiredState {
  const replica = { drbdPort: 7000, replication: { peers: [{ address, port }] } }
  const spec = { address: '192.0.2.1', encrypts: true, peers: [], mesh: '1' }
  return {
    clusterId: 'c',
    node: 'n1',
    generation: 1,
    pools: [],
    snapshots: [],
    replicas: [replica as unknown as DesiredReplica],
    items: [{ kind: 'wireguard', uid: 'u', intent, spec }],
  }
}

function isBlocked(flow: string): boolean {
  const args = [namespace, 'ip', 'route', 'get', ...flow.split(' ')]
  const { status, stderr } = spawnSync('nsenter', args, { encoding: 'utf8' })
  if (status !== 0) expect(stderr).toContain('No route to host')
  return status !== 0
}

function routing(): string {
  const script = 'ip -4 rule; ip -4 route show table all'
  return execFileSync('nsenter', [namespace, 'sh', '-c', script], { encoding: 'utf8' })
}

it.each([
  ['192.0.2.2 ipproto 6 sport 40000 dport 7001', true],
  ['192.0.2.2 ipproto 6 sport 7000 dport 40000', true],
  ['192.0.2.2 ipproto 1', true],
  ['192.0.2.9 ipproto 17 sport 40000 dport 6091', true],
  ['192.0.2.2 ipproto 6 sport 40000 dport 7443', false],
  ['192.0.2.2 ipproto 6 sport 7443 dport 40000', false],
  ['192.0.2.2 ipproto 17 sport 6094 dport 6094', false],
  ['192.0.2.9 ipproto 6 sport 40000 dport 7001', false],
])(
  'at agent start, only traffic that must be encrypted is blocked outside the tunnel (to %s, blocked: %s)',
  async (flow, expected) => {
    await open(createMemoryLedger('n1', desired()))
    expect(isBlocked(flow)).toBe(expected)
  },
)

it.each([7443, 8000])(
  'storing a new peer blocks unencrypted traffic to its port %i, and the previous peer stays blocked',
  async (port) => {
    const { ledger } = await open(createMemoryLedger('n1', desired()))
    await ledger.store(desired('192.0.2.3', port))
    expect(isBlocked(`192.0.2.3 ipproto 6 dport ${port}`)).toBe(true)
    expect(isBlocked('192.0.2.2 ipproto 6 dport 7001')).toBe(true)
  },
)

it('the WireGuard driver refuses to start, or to store a desired state, if it cannot block unencrypted traffic', async () => {
  const broken: CommandRunner = { run: () => Promise.reject(new Error('no ip')) }
  await expect(open(createMemoryLedger('n1', desired()), broken)).rejects.toThrow('cannot block')
  const { ledger } = await open(createMemoryLedger('n1'), broken)
  await expect(ledger.store(desired())).rejects.toThrow('cannot block')
  expect(ledger.current()).toBeUndefined()
})

it('the WireGuard driver restores its deleted routing rules even if the tunnel fails, and removes only its own rules', async () => {
  await runBatch(runner, ['rule add priority 6 table 9', 'route add unreachable 10.0.0.1 table 9'])
  const before = routing()
  const { driver, ledger } = await open(createMemoryLedger('n1', desired()))
  await runBatch(runner, ['rule delete table 6091'])
  await expect(driver.apply!(signal)).rejects.toThrow('no interface has the replication address')
  expect(isBlocked('192.0.2.2 ipproto 17 dport 6091')).toBe(true)
  await ledger.store(desired('192.0.2.2', 7001, 'Absent'))
  await driver.apply!(signal)
  expect(routing()).toBe(before)
})

it('the stored desired state keeps a file version that older agents refuse to load, until WireGuard is explicitly turned off', async () => {
  const path = join(dataDirectory, 'ledger.json')
  const ledger = await openFileLedger({ path, node: 'n1' })
  const version = async (): Promise<number> => JSON.parse(await readFile(path, 'utf8')).version
  await ledger.store(desired())
  await ledger.store({ ...desired(), items: [] })
  expect(await version()).toBe(2)
  await ledger.store(desired('192.0.2.2', 7001, 'Absent'))
  expect(await version()).toBe(1)
})

it('the WireGuard driver keeps its private key in a file that only root can read', async () => {
  expect(await ensureKeyPair(dataDirectory)).toEqual(await ensureKeyPair(dataDirectory))
  expect((await stat(join(dataDirectory, 'private.pem'))).mode & 0o777).toBe(0o600)
})
