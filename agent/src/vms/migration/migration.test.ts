/** Guests that change hosts while they run, and what is killed meanwhile: real libvirt and QEMU. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { DesiredItem } from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { seedPath } from '../cloud-init/index.ts'
import type { MachineSpec } from '../spec.ts'
import { createTwoHosts, type MovingHost, type TwoHosts } from '../testing/index.ts'

/** Agents find QEMU by this UID in /proc, which also lists the guests of other test files. */
const uid = crypto.randomUUID()
const disk = { bus: 'Virtio', isReadOnly: false } as const
const spec: MachineSpec = {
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

describe('a guest', () => {
  let two: TwoHosts
  let moves = 0
  const directory = mkdtempSync(join(tmpdir(), 'keelson-moves-'))
  const stateOf = (host: MovingHost) =>
    decodeItem('machine', 'status', host.told()?.status ?? {}).state
  const goesOn = (after = two.counted()) =>
    // One that starts anew counts on only after its boot.
    expect.poll(two.counted).toBeGreaterThan(after)

  /** What a coordinator tells both hosts. */
  function send(from: MovingHost, to: MovingHost): void {
    const { address } = to.place
    to.want(present({ isRunning: false, move: { role: 'Arrives', peer: from.place, address } }))
    from.want(present({ move: { role: 'Leaves', peer: to.place, id: String(++moves) } }))
  }

  /** Where the guest is by what both say; undefined while it is on its way. */
  function whereIs(from: MovingHost, to: MovingHost): MovingHost | undefined {
    const state = stateOf(from)
    if (stateOf(to) === 'Running' || state === 'Stopped') return to
    return state === 'Running' && from.told()?.message !== '' ? from : undefined
  }

  /** Follows a move to its end, as a coordinator does; returns the host that has the guest. */
  async function follow(from: MovingHost, to: MovingHost): Promise<MovingHost> {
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
    // Its network card is plugged in where it is, and nowhere else.
    const ports = [on, off].map(({ vswitch }) => vswitch.vsctl('list-ports', 'br0').trim())
    expect(ports).toEqual(['vm020000000001', ''])
    const link = () => on.vswitch.vsctl('get', 'Interface', 'vm020000000001', 'link_state').trim()
    await expect.poll(link).toBe('up')
    await goesOn()
    expect(two.setbacks).toEqual([])
    return on
  }

  function limitSpeed(from: MovingHost, mibPerSecond: number): void {
    from.libvirt.virsh('migrate-setspeed', uid, String(mibPerSecond))
  }

  /** Sends the guest, and returns what it does while a part of it has been copied. */
  async function stateOnTheWay(from: MovingHost, to: MovingHost): Promise<string> {
    limitSpeed(from, 1)
    send(from, to)
    await expect.poll(() => from.told()?.message).toMatch(/^\d+ % of /)
    const state = from.state()
    limitSpeed(from, 10_000)
    return state
  }

  beforeAll(async () => {
    two = await createTwoHosts(directory, uid)
  })
  afterAll(() => two.stop())

  it('gets to another host while it runs', async () => {
    const [from, to] = two.hosts
    from.want(present())
    await expect.poll(two.counted).toBeGreaterThan(3)
    // The hosts share this directory, which real nodes do not.
    rmSync(seedPath(join(directory, 'devices'), seed.volume))
    expect(await stateOnTheWay(from, to)).toMatch(/^running/)
    await expect.poll(() => stateOf(to)).toBe('Running')
    await goesOn()
    expect(await follow(from, to)).toBe(to)
    const disks = to.libvirt.virsh('qemu-monitor-command', uid, '--hmp', 'info block')
    expect(disks).toContain(seed.volume)
    expect(disks).toContain('iops=5000')
    // It was moved, not started: a guest that starts takes seconds to count.
    expect(to.state()).toMatch(/^running \((unpaused|migrated)\)/)
  })

  it('stays when it is called back', async () => {
    const [to, from] = two.hosts
    // At full speed, the migration could finish before it is cancelled.
    limitSpeed(from, 1)
    send(from, to)
    await expect.poll(() => to.state(), { interval: 20 }).not.toBe('')
    const before = from.state()
    // It is announced once more while it is on its way, as when its lease is made longer.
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

  it('stays when what it writes does not reach the other host', async () => {
    const [to, from] = two.hosts
    const before = from.state()
    from.tell({ apart: ['data'] })
    send(from, to)
    const why = `migration to ${to.place.node} failed: volume data is not connected to ${to.place.node}`
    await expect.poll(() => from.told()?.message).toBe(why)
    from.tell({ apart: [] })
    expect(await follow(from, to)).toBe(from)
    expect(from.state()).toBe(before)
  })

  it('does not go on where its last writes have not arrived', async () => {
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

  it('stands still on its way where an emulator would lose what it writes', async () => {
    const [to, from] = two.hosts
    await from.killAgent({ isEmulatorSound: false })
    expect(await stateOnTheWay(from, to)).toMatch(/^paused/)
    expect(await follow(from, to)).toBe(to)
  })

  // From here on it stands still in one direction, and runs in the other.
  const faults: readonly (readonly [string, (from: MovingHost, to: MovingHost) => unknown])[] = [
    ['the old agent', (from) => from.killAgent()],
    ['the libvirt that it gets to', (_, to) => to.libvirt.killDaemon()],
    ['the guest itself', (from) => from.libvirt.killMachine(uid)],
    ['the new agent', (_, to) => to.killAgent()],
    ['the libvirt that it comes from', (from) => from.libvirt.killDaemon()],
    ['its copy', (_, to) => to.libvirt.killMachine(uid)],
  ]
  // Each costs some 10 s of a processor.
  const rounds = Number(process.env.MOVE_ROUNDS ?? 0)
  const chosen = rounds > 0 ? Array(rounds).fill(faults).flat() : faults.slice(0, 1)

  it.each(chosen)('is on one host when %s is killed', async (_, kill) => {
    const from = two.hosts.find((host) => host.state().startsWith('running'))!
    const to = two.hosts.find((host) => host !== from)!
    send(from, to)
    await expect.poll(() => to.state(), { interval: 20 }).not.toBe('')
    await new Promise((resolve) => setTimeout(resolve, rounds * Math.random() * 5_000))
    // What is to be killed may have got away by now.
    await Promise.resolve([from, to] as const)
      .then((hosts) => kill(...hosts))
      .catch(() => undefined)
    for (const host of two.hosts) host.revive()
    const on = await follow(from, to)
    process.stderr.write(`${on === to ? 'arrived' : 'stayed'}\n`)
  })
})
