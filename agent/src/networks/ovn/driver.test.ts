import { decodeItem } from '@keelson/shared/node-items'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createTenant, createTestNodes, type Guest, type TestNodes } from './testing/index.ts'

const red = createTenant('red', 51)
const blue = createTenant('blue', 52)

describe('the networks of two tenants that use the same IP addresses on three nodes', () => {
  let world: TestNodes
  let reds: readonly Guest[]
  let blues: readonly Guest[]
  let lonelyBlue: Guest

  /** Gives every host the document, with what is special about the network of red. */
  async function want(rest: Parameters<typeof red.network>[1] = {}): Promise<void> {
    const { hosts } = world
    const everywhere = [red, blue].flatMap(({ port }) => hosts.map((node, n) => port(11 + n, node)))
    const ports = [...everywhere, blue.port(21, hosts[0]!), red.port(31, hosts[1]!)]
    await world.want((node) => [red.network(node, rest), blue.network(node), ...ports])
  }

  beforeAll(async () => {
    world = await createTestNodes(3)
    const { hosts } = world
    await want()

    const all = (tenant: typeof red) => hosts.map((node, index) => tenant.plug(11 + index, node))
    reds = await Promise.all(all(red))
    blues = await Promise.all(all(blue))
    lonelyBlue = await blue.plug(21, hosts[0]!)
  })
  afterAll(() => world.stop())

  it('connect the guests of the same tenant', async () => {
    for (const guests of [reds, blues]) {
      for (const from of guests) {
        for (const { name } of guests) {
          for (const address of [`10.1.0.${name.slice(-2)}`, `fd00:1::${name.slice(-2)}`]) {
            await expect.poll(() => from.ask(address)).toBe(name)
          }
        }
      }
    }
  })

  it("do not let a guest reach the other tenant's guests", async () => {
    for (const address of ['10.1.0.21', 'fd00:1::21']) {
      for (const from of blues) await expect.poll(() => from.ask(address)).toBe(lonelyBlue.name)
      expect(await Promise.all(reds.map((from) => from.ask(address)))).toEqual(['', '', ''])
    }
  })

  it('give a guest its address, gateway, MTU, DNS, NTP and routes through DHCP', async () => {
    const guest = await red.plug(31, world.hosts[1]!, true)
    const told = { ip: '10.1.0.31', subnet: '255.255.255.0', router: '10.1.0.1', mtu: '1442' }
    expect(await guest.askDhcp()).toMatchObject({
      ...told,
      lease: '3600',
      dns: '10.1.0.5 10.1.0.6',
      search: 'shop.example example',
      ntpsrv: '10.1.0.7',
      staticroutes: '10.9.0.0/16 10.1.0.8 0.0.0.0/0 10.1.0.1',
    })
    await guest.unplug()
  })

  it('drop packets with a spoofed source address, unless spoofing is allowed', async () => {
    const [first, second] = reds
    await first!.run('ip', 'address', 'add', '10.1.0.99/24', 'dev', 'eth0')
    await first!.run('ip', 'route', 'add', '10.1.0.12', 'dev', 'eth0', 'src', '10.1.0.99')
    expect(await first!.ask('10.1.0.12')).toBe('')
    await want({ allowSpoofing: true })
    await expect.poll(() => first!.ask('10.1.0.12')).toBe(second!.name)

    const { macAddress } = decodeItem('port', 'spec', red.port(11, world.hosts[0]!).spec)
    await first!.run('ip', 'link', 'set', 'eth0', 'address', '02:00:00:00:00:99')
    await expect.poll(() => reds[2]!.ask('10.1.0.99')).toBe(first!.name)
    await first!.run('ip', 'link', 'set', 'eth0', 'address', macAddress)
    await want()
    expect(await first!.ask('10.1.0.12')).toBe('')
    await first!.run('ip', 'address', 'del', '10.1.0.99/24', 'dev', 'eth0')
    await expect.poll(() => first!.ask('10.1.0.12')).toBe(second!.name)
  })

  it('isolate guests from each other if port isolation is on', async () => {
    const [first, second] = reds
    const [alike, other] = [await red.plug(31, world.hosts[1]!), '10.1.0.11']
    await expect.poll(() => alike.ask(other)).toBe(first!.name)
    await want({ isolatePorts: true })

    const asked = [alike.ask(other), alike.ask('10.1.0.12'), second!.ask('fd00:1::31')]
    expect(await Promise.all(asked)).toEqual(['', '', ''])
    await expect.poll(() => blues[1]!.ask(other)).toBe(blues[0]!.name)
    await want()
    await expect.poll(() => alike.ask(other)).toBe(first!.name)
    await alike.unplug()
  })

  it('keep working when the desired state also contains invalid items', async () => {
    const [node] = world.hosts
    const good = [red.network(node!), red.port(11, node!)]
    const bad = createTenant('bad', 53)
    node!.want([
      bad.network(node!, { key: 0 }),
      bad.port(11, node!),
      ...good,
      red.port(41, node!, { key: 11 }),
      red.port(42, node!, { addresses: ['10.1.0.300'] }),
    ])
    await node!.settled()
    expect(node!.told().observed.map(({ message, phase }) => [phase, message])).toEqual([
      ['Failed', 'network refused: key 0 is below 1'],
      ['Failed', 'its network is not on this node'],
      ['Ready', ''],
      ['Ready', ''],
      ['Failed', `tunnel key 11 is already used by ${red.port(11, node!).uid}`],
      ['Failed', 'port refused: addresses[0] "10.1.0.300" is not a valid IP address'],
    ])
  })

  it('can use a physical network, and reach only devices in the same VLAN', async () => {
    const node = world.hosts[2]!
    const green = createTenant('green', 54)
    const physical = { bridge: 'br-lan', vlanId: 7 }
    node.want([green.network(node, { physical }), green.port(11, node)])

    const told = () => node.told().observed.map(({ message, phase }) => [phase, message])
    await expect.poll(told).toEqual([
      ['Pending', 'there is no bridge br-lan yet'],
      ['Ready', ''],
    ])
    node.vswitch.vsctl('add-br', 'br-lan', '--', 'set', 'Bridge', 'br-lan', 'datapath_type=netdev')
    await node.settled()

    const guest = await green.plug(11, node)
    const others = [7, 8].map((vlanId) => ({
      name: `vlan-${vlanId}`,
      bridge: 'br-lan',
      vlanId,
      macAddress: `02:00:00:00:00:0${vlanId}`,
      addresses: [`10.1.0.${vlanId}/24`],
    }))

    await Promise.all(others.map((other) => node.plug(other)))
    await expect.poll(() => guest.ask('10.1.0.7')).toBe('vlan-7')
    expect(await guest.ask('10.1.0.8')).toBe('')
  })
  it('keep working when the desired state omits them, until a new network reuses their tunnel key (VNI)', async () => {
    const node = world.hosts[2]!
    const other = createTenant('other', 55)
    node.want([other.network(node)])
    await node.settled()
    await expect.poll(() => reds[2]!.ask('10.1.0.12')).toBe(reds[1]!.name)
    node.want([other.network(node, { key: 51 })])
    await node.settled()
    expect(await reds[2]!.ask('10.1.0.12')).toBe('')
    await expect.poll(() => blues[2]!.ask('10.1.0.12')).toBe(blues[1]!.name)
  })
})
