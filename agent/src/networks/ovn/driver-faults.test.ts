import { copyFileSync, existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import type { DesiredItem } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  createTenant,
  createTestNodes,
  type Guest,
  type TestNode,
  type TestNodes,
} from './testing/index.ts'

const red = createTenant('red', 51)
const blue = createTenant('blue', 52)

describe('OVN networks across two nodes', () => {
  let world: TestNodes
  let [h1, h2]: readonly TestNode[] = []
  let guests: readonly Guest[]

  /** Blue has a guest on the first host only. */
  const document = (node: TestNode) => [
    red.network(node),
    red.port(11, h1!),
    red.port(12, h2!),
    ...(node === h1 ? [blue.network(node), blue.port(11, node)] : []),
  ]

  const reached = () => Promise.all([guests[0]!.ask('10.1.0.12'), guests[1]!.ask('fd00:1::11')])
  const NAMES = ['red-12', 'red-11']

  beforeAll(async () => {
    world = await createTestNodes(2)
    ;[h1, h2] = world.hosts
    await world.want(document)
    guests = await Promise.all([red.plug(11, h1!), red.plug(12, h2!)])
  })
  afterAll(() => world.stop())

  it('stay as they are when the agent is killed and starts again', async () => {
    await expect.poll(reached).toEqual(NAMES)
    await expect.poll(() => h1!.told().observed[1]?.status).toEqual({ plugged: true })

    const [daemons, version] = [h1!.daemons(), await h1!.written()]
    expect(daemons.size).toBe(4)
    await h1!.killAgent()
    await expect.poll(reached).toEqual(NAMES)
    h1!.want(document(h1!))
    await h1!.settled()
    expect([h1!.daemons(), await h1!.written()]).toEqual([daemons, version])
    await expect.poll(reached).toEqual(NAMES)
  })

  it('recover from a crashed OVN daemon, which the agent restarts', async () => {
    const before = h1!.daemons()
    process.kill(Number(before.get('northd')), 'SIGKILL')
    await expect.poll(() => h1!.daemons().get('northd')).not.toBe(undefined)
    process.kill(Number(before.get('nb')), 'SIGKILL')
    await expect.poll(() => h1!.daemons().size).toBe(4)
    await h1!.settled()
  })

  it('work after ovn-controller is restarted for a package upgrade', async () => {
    const [program, old] = [join(h1!.programs, 'ovn-controller'), h1!.daemons().get('controller')!]
    copyFileSync('/usr/bin/ovn-controller', program)
    process.kill(Number(old), 'SIGKILL')

    const isOther = (pid: string) =>
      expect.poll(() => h1!.daemons().get('controller')).not.toBe(pid)

    await isOther(old)
    await expect.poll(() => h1!.daemons().size).toBe(4)

    const before = h1!.daemons().get('controller')!

    // As a package is upgraded: another file of the same name.
    copyFileSync(program, `${program}.new`)
    renameSync(`${program}.new`, program)
    await isOther(before)
    await expect.poll(reached).toEqual(NAMES)
    await h1!.settled()
    await expect.poll(reached).toEqual(NAMES)
  })

  it('recover from a power loss without a coordinator', async () => {
    await h2!.crash()
    await h2!.boot()
    h2!.want(document(h2!))
    await expect.poll(reached).toEqual(NAMES)
  })

  it('survive a restart of Open vSwitch', async () => {
    await h2!.vswitch.kill('daemon')
    expect(await reached()).toEqual(['', ''])
    await h2!.vswitch.kill('server')
    await expect.poll(() => h2!.told().kinds).toEqual([])
    expect(h2!.told().observed[0]).toMatchObject({ phase: 'Ready' })
    await h2!.boot()
    await expect.poll(reached).toEqual(NAMES)
    await expect
      .poll(() => h2!.told().kinds)
      .toEqual(['network', 'port', 'router', 'securityGroup'])
  })

  it('deliver traffic to a port after the port moves to another node', async () => {
    await guests[1]!.unplug()
    const moved = (node: TestNode) => [
      red.network(node),
      red.port(11, h1!),
      red.port(12, h1!),
      ...(node === h1 ? [blue.network(node), blue.port(11, node)] : []),
    ]

    await world.want(moved)

    const guest = await red.plug(12, h1!)
    guests = [guests[0]!, guest]
    await expect.poll(reached).toEqual(NAMES)

    // The first node has no remote port left, so it needs no tunnel.
    await expect.poll(() => h1!.vswitch.vsctl('list-ports', 'br-keelson')).not.toContain('ovn-h2')
    await guest.unplug()
    await world.want(document)
    guests = [guests[0]!, await red.plug(12, h2!)]
    await expect.poll(reached).toEqual(NAMES)
  })

  it("keep working after a node's address changes", async () => {
    const [before, after] = [h2!.tunnelAddress, '10.77.0.22']

    const move = (from: string, to: string) => {
      h2!.vswitch.ip('address', 'del', `${from}/24`, 'dev', 'br-phy')
      h2!.vswitch.ip('address', 'add', `${to}/24`, 'dev', 'br-phy')
    }

    move(before, after)

    const there = { tunnelAddress: after }
    await world.want((node) => [
      red.network(node, node === h2 ? there : {}),
      red.port(11, h1!),
      red.port(12, h2!, there),
      ...(node === h1 ? [blue.network(node), blue.port(11, node)] : []),
    ])
    await expect.poll(reached).toEqual(NAMES)
    move(after, before)
    await world.want(document)
    await expect.poll(reached).toEqual(NAMES)
  })

  it('leave nothing behind when they are deleted', async () => {
    const leaving = ({ uid }: { uid: string }): DesiredItem => ({
      kind: 'network',
      uid,
      intent: 'Absent',
      spec: {},
    })

    const gone = ({ uid }: { uid: string }) => ({ kind: 'network', uid, phase: 'Absent' })
    h1!.want([leaving(blue), red.network(h1!), red.port(11, h1!), red.port(12, h2!)])
    await h1!.settled()
    expect(h1!.told().observed[0]).toMatchObject(gone(blue))
    await expect.poll(reached).toEqual(NAMES)

    await Promise.all(guests.map((guest) => guest.unplug()))

    const running = [...h1!.daemons().values()]
    await world.want(() => [leaving(red)])

    for (const { runDirectory, stateDirectory, told, vswitch } of world.hosts) {
      expect(told().observed).toMatchObject([gone(red)])
      await expect.poll(() => vswitch.vsctl('list-br').trim()).toBe('br-phy')
      expect(vswitch.vsctl('get', 'Open_vSwitch', '.', 'external_ids').trim()).toBe('{}')
      expect([runDirectory, stateDirectory].filter(existsSync)).toEqual([])
    }

    await expect.poll(() => running.filter((pid) => existsSync(`/proc/${pid}`))).toEqual([])
  })

  it('refuse an Open vSwitch that another OVN controls, unless sharing is enabled', async () => {
    h1!.vswitch.vsctl('set', 'Open_vSwitch', '.', 'external_ids:ovn-remote=unix:/other.sock')
    h1!.want([red.network(h1!)])

    const said = () => h1!.told().observed[0]
    const message = 'another OVN installation controls this Open vSwitch: unix:/other.sock'
    await expect.poll(said).toMatchObject({ phase: 'Failed', message })
    h1!.want([red.network(h1!, { sharesSwitch: true })])
    await expect.poll(said).toMatchObject({ phase: 'Ready' })
  })
})
