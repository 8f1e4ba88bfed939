/** Live migration with real libvirt and QEMU, including processes that are killed during it. */

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { DesiredItem } from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import { createMigrationCredentials, MIGRATION_SERVER_NAME } from '@keelson/shared/pki'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { seedPath } from '../cloud-init/index.ts'
import type { VmSpec } from '../spec.ts'
import {
  createTwoNodes,
  issueIdentities,
  type MigrationTestNode,
  type TwoNodes,
} from '../testing/index.ts'
import { openTlsDirectory } from './tls-directory.ts'

/** Agents find QEMU by this UID in /proc, which also lists the guests of other test files. */
const uid = crypto.randomUUID()
const disk = { bus: 'Virtio', isReadOnly: false } as const
const spec: VmSpec = {
  name: 'web',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 128 * 2 ** 20,
  cpuModel: 'qemu64',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  interfaces: [
    { name: 'eth0', macAddress: '02:00:00:00:00:01', bridge: 'br0', port: 'web', mtuBytes: 0 },
  ],
  stopSeconds: 1,
  disks: [
    { ...disk, name: 'boot', volume: 'boot', isReadOnly: true },
    { ...disk, name: 'data', volume: 'data', limits: { iops: 5_000, bytesPerSecond: 0 } },
  ],
}

const seed = {
  ...disk,
  name: 'cloud-init',
  volume: `cloud-init.${uid}`,
  files: { 'user-data': '' },
}

const present = (change: object = {}): DesiredItem => ({
  kind: 'machine',
  uid,
  intent: 'Present',
  spec: { ...spec, disks: [...spec.disks, seed], ...change },
})

const absent: DesiredItem = { kind: 'machine', uid, intent: 'Absent', spec: {} }

let two: TwoNodes
let moves = 0
const directory = mkdtempSync(join(tmpdir(), 'keelson-moves-'))
const stateOf = (node: MigrationTestNode) =>
  decodeItem('machine', 'status', node.told()?.status ?? {}).state

const goesOn = (after = two.counted()) =>
  // A restarted guest continues counting only after it has booted.
  expect.poll(two.counted).toBeGreaterThan(after)

const leaves = (to: MigrationTestNode): object => ({
  move: { role: 'Leaves', peer: to.place, id: String(++moves) },
})

const arrives = (from: MigrationTestNode, to: MigrationTestNode): object => ({
  isRunning: false,
  move: { role: 'Arrives', peer: from.place, address: to.place.address },
})

/** Sends both nodes the desired state for a migration, as a coordinator does. */
function send(from: MigrationTestNode, to: MigrationTestNode): void {
  to.want(present(arrives(from, to)))
  from.want(present(leaves(to)))
}

/** The node that has the VM according to both reports; undefined during the migration. */
function whereIs(from: MigrationTestNode, to: MigrationTestNode): MigrationTestNode | undefined {
  const state = stateOf(from)
  if (stateOf(to) === 'Running' || state === 'Stopped') return to
  return state === 'Running' && from.told()?.message !== '' ? from : undefined
}

/** Completes a migration as a coordinator does, and returns the node that has the VM. */
async function follow(from: MigrationTestNode, to: MigrationTestNode): Promise<MigrationTestNode> {
  await expect.poll(() => whereIs(from, to)).toBeDefined()
  const on = whereIs(from, to)!
  const off = on === from ? to : from
  on.want(present(on === from ? { move: { role: 'Waits', peer: to.place } } : {}))
  off.want(absent)
  await expect.poll(() => off.told()).toMatchObject({ phase: 'Absent' })
  on.want(present())

  const running = { phase: 'Ready', status: { state: 'Running' } }
  await expect.poll(() => on.told()).toMatchObject(running)
  expect([on.state(), off.state()]).toEqual([expect.stringMatching(/^running/), ''])

  // Only the node that runs the VM has a switch port for its NIC.
  const ports = [on, off].map(({ vswitch }) => vswitch.vsctl('list-ports', 'br0').trim())
  expect(ports).toEqual(['vm020000000001', ''])

  const link = () => on.vswitch.vsctl('get', 'Interface', 'vm020000000001', 'link_state').trim()
  await expect.poll(link).toBe('up')
  await goesOn()
  expect(two.setbacks).toEqual([])
  return on
}

function limitSpeed(from: MigrationTestNode, mibPerSecond: number): void {
  from.libvirt.virsh('migrate-setspeed', uid, String(mibPerSecond))
}

/** Starts a migration, and returns the VM's state while its memory is partly transferred. */
async function stateOnTheWay(from: MigrationTestNode, to: MigrationTestNode): Promise<string> {
  await sendSlowly(from, to)
  const state = from.state()
  limitSpeed(from, 10_000)
  return state
}

beforeAll(async () => {
  two = await createTwoNodes(directory, uid)
})
afterAll(() => two.stop())

const rootOf = (node: MigrationTestNode): string => `/proc/${node.libvirt.pid}/root`
const certificatesOf = (node: MigrationTestNode): string[] =>
  readdirSync(join(rootOf(node), 'etc/pki/qemu'))

const relayReasonOf = (node: MigrationTestNode, vm = uid): string | undefined =>
  decodeItem('machine', 'status', node.told(vm)?.status ?? {}).relayReason

/** The node that runs the guest, and the other. */
function sourceAndTarget(): readonly [MigrationTestNode, MigrationTestNode] {
  const [n1, n2] = two.hosts
  return n1.state().startsWith('running') ? [n1, n2] : [n2, n1]
}

/** Starts a migration that is too slow to finish, and returns when memory flows. */
async function sendSlowly(from: MigrationTestNode, to: MigrationTestNode): Promise<void> {
  limitSpeed(from, 1)
  send(from, to)
  await expect.poll(() => from.told()?.message).toMatch(/^\d+ % of /)
}

/** Returns when the guest is paused for the switchover, with most of its memory still to send. */
async function sendUntilSwitchover(from: MigrationTestNode, to: MigrationTestNode): Promise<void> {
  const tc = (args: string): void => void from.libvirt.run('tc', ...args.split(' '))
  tc('qdisc add dev cluster root tbf rate 8mbit burst 64k latency 100ms')
  onTestFinished(() => tc('qdisc delete dev cluster root'))
  await sendSlowly(from, to)
  from.libvirt.virsh('migrate-setmaxdowntime', uid, '2000000')
  await expect.poll(from.state).toMatch(/^paused/)
}

async function expectDirect(from: MigrationTestNode, to: MigrationTestNode): Promise<void> {
  send(from, to)
  await expect.poll(() => from.told()?.status).toMatchObject({ movedTo: to.place.node })
  expect(relayReasonOf(from)).toBeUndefined()
  expect(await follow(from, to)).toBe(to)
}

/** Expects the migration to fail, and the source's QEMU to run on. */
async function expectToStay(
  from: MigrationTestNode,
  to: MigrationTestNode,
  pid: string,
): Promise<void> {
  expect(await follow(from, to)).toBe(from)
  expect(from.libvirt.pidOf(uid)).toBe(pid)
  limitSpeed(from, 10_000)
}

describe('a live migration', () => {
  it('moves a running VM to the target node without restarting it', async () => {
    const [from, to] = two.hosts
    from.want(present())
    await expect.poll(two.counted).toBeGreaterThan(3)

    // The test nodes share this directory, which real nodes do not.
    rmSync(seedPath(join(directory, 'devices'), seed.volume))
    expect(await stateOnTheWay(from, to)).toMatch(/^running/)
    await expect.poll(() => stateOf(to)).toBe('Running')
    await goesOn()
    expect(await follow(from, to)).toBe(to)

    const disks = to.libvirt.virsh('qemu-monitor-command', uid, '--hmp', 'info block')
    expect(disks).toContain(seed.volume)
    expect(disks).toContain('iops=5000')

    // libvirt's reason shows that the VM was migrated, not restarted.
    expect(to.state()).toMatch(/^running \((unpaused|migrated)\)/)
  })

  it('leaves the VM running on the source if the migration is cancelled', async () => {
    const [to, from] = two.hosts
    // At full speed, the migration could finish before it is cancelled.
    limitSpeed(from, 1)
    send(from, to)
    await expect.poll(() => to.state(), { interval: 20 }).not.toBe('')

    const before = from.state()

    // The target gets the request again during the migration, as when its lease is extended.
    const again = { role: 'Arrives', peer: from.place, address: to.place.address, until: 2 ** 50 }
    to.want(present({ isRunning: false, move: again }))
    to.want(absent)
    from.want(present({ move: { role: 'Waits', peer: { node: to.place.node } } }))
    await expect.poll(() => to.told()).toMatchObject({ phase: 'Absent' })
    from.want(present())
    await expect.poll(() => stateOf(from)).toBe('Running')
    expect([from.state(), to.state()]).toEqual([before, ''])
    limitSpeed(from, 10_000)
    await goesOn()
    expect(two.setbacks).toEqual([])
  })

  it('leaves the VM on the source if a volume does not replicate to the target', async () => {
    const [to, from] = two.hosts
    const before = from.state()
    from.tell({ apart: ['data'] })
    send(from, to)

    const why = `migration to ${to.place.node} failed: volume data is not connected to ${to.place.node}, or not primary there`
    await expect.poll(() => from.told()?.message).toBe(why)
    from.tell({ apart: [] })
    expect(await follow(from, to)).toBe(from)
    expect(from.state()).toBe(before)
  })

  it("leaves the VM paused on the target node if a volume disconnected and may lack the VM's last writes there", async () => {
    const [to, from] = two.hosts
    from.tell({ apartOnceGone: ['data'] })
    send(from, to)
    await expect.poll(() => stateOf(from)).toBe('Stopped')
    expect(to.state()).toMatch(/^paused/)
    to.want(absent)
    await expect.poll(() => to.told()).toMatchObject({ phase: 'Absent' })
    from.tell({ apartOnceGone: [], items: [present()] })
    await goesOn()
    expect(two.setbacks).toEqual([])
  })

  it("pauses the VM while its memory is copied if QEMU's CPU emulation cannot reliably track memory writes", async () => {
    const [to, from] = two.hosts
    await from.killAgent({ isEmulatorSound: false })
    expect(await stateOnTheWay(from, to)).toMatch(/^paused/)
    expect(await follow(from, to)).toBe(to)
  })

  // From here on, the VM migrates paused in one direction and live in the other.
  const faults: readonly (readonly [
    string,
    (from: MigrationTestNode, to: MigrationTestNode) => unknown,
  ])[] = [
    ["the source's agent", (from) => from.killAgent()],
    ["the target's libvirtd", (_, to) => to.libvirt.killDaemon()],
    ["the source's QEMU", (from) => from.libvirt.killVm(uid)],
    ["the target's agent", (_, to) => to.killAgent()],
    ["the source's libvirtd", (from) => from.libvirt.killDaemon()],
    ["the target's QEMU", (_, to) => to.libvirt.killVm(uid)],
  ]

  // Each case takes about 10 s of CPU time.
  const rounds = Number(process.env.MOVE_ROUNDS ?? 0)
  const chosen = rounds > 0 ? Array(rounds).fill(faults).flat() : faults.slice(0, 1)

  it.each(chosen)('leaves the VM on exactly one node if %s is killed', async (_, kill) => {
    const [from, to] = sourceAndTarget()
    send(from, to)
    await expect.poll(() => to.state(), { interval: 20 }).not.toBe('')
    await new Promise((resolve) => setTimeout(resolve, rounds * Math.random() * 5_000))

    // The process to kill may have exited already.
    await Promise.resolve([from, to] as const)
      .then((nodes) => kill(...nodes))
      .catch(() => undefined)
    for (const node of two.hosts) node.revive()
    const on = await follow(from, to)
    process.stderr.write(`${on === to ? 'arrived' : 'stayed'}\n`)
  })
})

describe('a direct (QEMU-to-QEMU) live migration', () => {
  beforeAll(async () => {
    if (moves === 0) two.hosts[0].want(present())

    for (const node of two.hosts) {
      await node.killAgent({ isEmulatorSound: true })
      node.revive()
    }
  })
  beforeEach(() => goesOn())

  it('uses TLS and multifd between the QEMUs, and leaves no keys behind', async () => {
    const [from, to] = sourceAndTarget()
    await sendSlowly(from, to)
    expect(relayReasonOf(from)).toBeUndefined()

    const sockets = from.libvirt.run('ss', '-Htnp', 'dst', to.place.address)

    // The main connection and the multifd channel.
    expect(sockets.match(/"qemu-system/g)).toHaveLength(2)

    const settings = from.libvirt.virsh('qemu-monitor-command', uid, 'query-migrate-parameters')
    expect(JSON.parse(settings).return['tls-creds']).toMatch(/migrate_tls/)
    await expect.poll(() => two.hosts.flatMap(certificatesOf)).toEqual([])
    limitSpeed(from, 10_000)
    expect(await follow(from, to)).toBe(to)
  })

  it("refuses a source that has another migration's certificate", async () => {
    const [from, to] = sourceAndTarget()
    const [{ server }, { client }] = [
      await createMigrationCredentials(),
      await createMigrationCredentials(),
    ]

    // The source trusts the target, so only the target can refuse.
    const trusting = { ...client, authorityPem: client.authorityPem + server.authorityPem }
    for (const [node, role, credentials] of [
      [to, 'server', server],
      [from, 'client', trusting],
    ] as const) {
      const lease = openTlsDirectory(rootOf(node)).lease()
      onTestFinished(lease.release)
      await lease.install(role, credentials)
    }

    from.libvirt.define(`<domain type="qemu"><name>other</name><memory unit="MiB">32</memory>
      <os><type>hvm</type></os></domain>`)
    from.libvirt.virsh('start', 'other', '--paused')

    const route = [to.libvirt.uri, `tcp://${to.place.address}`]
    const tls = ['--tls', '--tls-destination', MIGRATION_SERVER_NAME]
    expect(() => from.libvirt.virsh('migrate', 'other', ...route, ...tls)).toThrow()
    expect(to.libvirt.run('cat', '/var/log/libvirt/qemu/other.log')).toMatch(/certificate/i)
    from.libvirt.virsh('destroy', 'other')
  })

  it('works during and after a replacement of the cluster CA', async () => {
    const [from, to] = sourceAndTarget()
    await sendSlowly(from, to)
    await issueIdentities(directory)
    limitSpeed(from, 10_000)
    expect(await follow(from, to)).toBe(to)
    await expectDirect(to, from)
  })

  it('succeeds when two nodes migrate VMs to each other at the same time', async () => {
    const [from, to] = sourceAndTarget()
    const other = crypto.randomUUID()
    const small = { name: 'other', memoryBytes: 2 ** 25, disks: [], interfaces: [] }
    const second = (change: object): DesiredItem => ({
      ...present({ ...small, ...change }),
      uid: other,
    })

    to.want(second({}))
    await expect.poll(() => to.told(other)?.status).toMatchObject({ state: 'Running' })
    from.want(present(leaves(to)), second(arrives(to, from)))
    to.want(present(arrives(from, to)), second(leaves(from)))
    await expect.poll(() => from.told()?.status).toMatchObject({ movedTo: to.place.node })
    await expect.poll(() => to.told(other)?.status).toMatchObject({ movedTo: from.place.node })
    expect([relayReasonOf(from), relayReasonOf(to, other)]).toEqual([undefined, undefined])
    expect(await follow(from, to)).toBe(to)
    from.libvirt.virsh('destroy', other)
  })

  it("falls back to relaying memory through the agents if a firewall drops the direct connection's packets", async () => {
    const [from, to] = sourceAndTarget()
    const rule = ['sport', '49152-49215', 'blackhole']
    to.libvirt.run('ip', 'rule', 'add', ...rule)
    onTestFinished(() => void to.libvirt.run('ip', 'rule', 'delete', ...rule))
    send(from, to)
    await expect.poll(() => relayReasonOf(from)).toMatch(/^cannot reach TCP port 49\d+ on n\d/)
    expect(await follow(from, to)).toBe(to)
  })

  it.each([
    ['source', 0],
    ['target', 1],
  ] as const)(
    'falls back to relaying memory through the agents if QEMU on the %s cannot read its TLS key',
    async (_, index) => {
      const nodes = sourceAndTarget()
      const [from, to] = nodes
      const { libvirt } = nodes[index]
      libvirt.run('chmod', '700', '/etc/pki')
      onTestFinished(() => void libvirt.run('chmod', '755', '/etc/pki'))
      send(from, to)
      await expect.poll(() => relayReasonOf(from)).toContain('Permission denied')
      expect(await follow(from, to)).toBe(to)
    },
  )

  it.each<readonly [string, (from: MigrationTestNode, to: MigrationTestNode) => unknown]>([
    ["the target's QEMU", (_, to) => to.libvirt.killVm(uid)],
    ["the target's libvirtd", (_, to) => to.libvirt.killDaemon()],
    ["the target's agent", (_, to) => to.killAgent()],
    ["the source's libvirtd", (from) => from.libvirt.killDaemon()],
  ])(
    'leaves the VM on the source node if %s is killed during the memory transfer',
    async (_, kill) => {
      const [from, to] = sourceAndTarget()
      const pid = from.libvirt.pidOf(uid)
      await sendSlowly(from, to)
      await kill(from, to)
      for (const node of two.hosts) node.revive()
      await expectToStay(from, to, pid)
    },
  )

  it('resumes the guest on the source if the target dies during the switchover', async () => {
    const [from, to] = sourceAndTarget()
    const pid = from.libvirt.pidOf(uid)
    await sendUntilSwitchover(from, to)
    to.libvirt.killVm(uid)
    await expectToStay(from, to, pid)
  })

  it('does not wait for a TCP timeout if the target is unreachable during the switchover', async () => {
    const [from, to] = sourceAndTarget()
    const pid = from.libvirt.pidOf(uid)
    await sendUntilSwitchover(from, to)
    to.libvirt.run('ip', 'route', 'add', 'blackhole', from.place.address)
    await expect.poll(() => from.told()?.message).toMatch(/^migration to n\d failed/)
    await goesOn()
    to.libvirt.run('ip', 'route', 'delete', 'blackhole', from.place.address)
    await expectToStay(from, to, pid)
  })

  it('still succeeds after earlier migrations have failed', () =>
    expectDirect(...sourceAndTarget()))
})
