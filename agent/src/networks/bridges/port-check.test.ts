import { describe, expect, it } from 'vitest'
import type { NodeLinks } from './host-links.ts'
import { checkStep, findManagementPort } from './port-check.ts'
import { linkRow, portRow } from './rows-fixture.ts'
import type { SwitchBridge } from './switch.ts'

const way = (address: string, prefixLength: number, link: string, metric = 0) => ({
  address,
  prefixLength,
  link,
  metric,
})

/** eth0 and eth1 are bond0, below VLAN 5 and a bridge of the kernel with the host's address. */
const node: NodeLinks = {
  names: ['eth0', 'eth1', 'eth2', 'eth3', 'bond0', 'bond0.5', 'br0', 'lo'],
  lower: new Map([
    ['bond0', ['eth0', 'eth1']],
    ['bond0.5', ['bond0']],
    ['br0', ['bond0.5']],
  ]),
  master: new Map([
    ['eth0', 'bond0'],
    ['eth1', 'bond0'],
    ['bond0.5', 'br0'],
  ]),
  addresses: new Map([['br0', ['192.0.2.7']]]),
  routes: [way('0.0.0.0', 0, 'br0'), way('192.0.2.0', 24, 'br0')],
  coordinators: ['192.0.2.1'],
}

const datapath = 'System'

function refusal(links: Partial<NodeLinks>, port: string, bridges: readonly SwitchBridge[] = []) {
  const spec = { name: 'br-new', ports: [{ name: port, links: [port] }], datapath } as const
  try {
    checkStep({ type: 'Make', uid: 'u1', spec }, { ...node, ...links }, bridges)
  } catch (error) {
    return (error as Error).message
  }

  return undefined
}

const none = { master: new Map(), addresses: new Map() }
const leads = (address: string, path: string) =>
  `carries management traffic: the route to ${address} is ${path}`

const CASES: readonly [string, Partial<NodeLinks>, string, string | undefined][] = [
  ['a free link', {}, 'eth2', undefined],
  ['a link in a bond', {}, 'eth0', 'port eth0 is in bond0 of the kernel'],
  [
    'the physical link under the route to the coordinator',
    none,
    'eth0',
    `port eth0 ${leads('192.0.2.1', 'br0 → bond0.5 → bond0 → eth0')}`,
  ],
  [
    'the bond under the route to the coordinator',
    {},
    'bond0',
    `port bond0 ${leads('192.0.2.1', 'br0 → bond0.5 → bond0')}`,
  ],
  [
    'a more specific route to the coordinator',
    { ...none, routes: [way('0.0.0.0', 0, 'br0'), way('192.0.2.0', 28, 'eth2')] },
    'eth2',
    `port eth2 ${leads('192.0.2.1', 'eth2')}`,
  ],
  [
    'a backup route to the coordinator',
    { ...none, routes: [way('0.0.0.0', 0, 'br0', 1), way('0.0.0.0', 0, 'eth2', 9)] },
    'eth2',
    undefined,
  ],
  [
    'IPv6',
    { ...none, coordinators: ['2001:db8::1'], routes: [way('::', 0, 'eth2')] },
    'eth2',
    `port eth2 ${leads('2001:db8::1', 'eth2')}`,
  ],
  [
    'the only uplink, when no coordinator is known',
    { ...none, coordinators: [] },
    'bond0',
    "port bond0 is this node's only uplink: the default route is br0 → bond0.5 → bond0",
  ],
  [
    'an address that others may use',
    { addresses: new Map([['eth3', ['198.51.100.7']]]) },
    'eth3',
    'port eth3 is in use: 198.51.100.7 would become unreachable',
  ],
  [
    'an address on a VLAN interface, which receives its packets before the bridge',
    { lower: new Map([['eth3.5', ['eth3']]]), addresses: new Map([['eth3.5', ['198.51.100.7']]]) },
    'eth3',
    undefined,
  ],
]

describe('the check of a new bridge port', () => {
  it.each(CASES)(
    'accepts a link only if the node does not depend on it: %s',
    (_what, links, port, message) => {
      expect(refusal(links, port)).toBe(message)
    },
  )
})

describe('a bridge that the node itself uses', () => {
  const own = portRow('br-lan', [linkRow('br-lan', { isInternal: true })], { uid: undefined })
  const ports = [own, portRow('eth2')]
  const ours = { row: 'r', name: 'br-lan', datapathType: 'system', uid: 'u1', ports }
  const links = { ...node, ...none, routes: [way('0.0.0.0', 0, 'br-lan')] }
  const message = `bridge br-lan ${leads('192.0.2.1', 'br-lan')}`

  it('cannot be removed, moved to another datapath or have ports removed', () => {
    const change = { type: 'Change', uid: 'u1', set: [], remove: [] } as const
    expect(() => checkStep({ type: 'Remove', uid: 'u1' }, links, [ours])).toThrow(message)
    expect(() => checkStep({ ...change, remove: ['eth2'] }, links, [ours])).toThrow(message)

    const other = { name: 'eth2', links: ['eth2'], vlanId: 7 }
    expect(() => checkStep({ ...change, set: [other] }, links, [ours])).toThrow(message)
    expect(() => checkStep({ ...change, datapath: 'Userspace' }, links, [ours])).toThrow(message)
    expect(() =>
      checkStep({ ...change, set: [{ name: 'eth3', links: ['eth3'] }] }, links, [ours]),
    ).not.toThrow()
  })

  it('prevents the links underneath its ports from being added to other bridges', () => {
    const lower = new Map([['eth2', ['eth3']]])
    expect(refusal({ ...links, lower }, 'eth3', [ours])).toBe(
      `port eth3 ${leads('192.0.2.1', 'br-lan → eth2 → eth3')}`,
    )
  })
})

describe('the check of a new bridge port on Talos', () => {
  it('refuses a link that carries the Talos API address, even if the coordinator is reached over another link', () => {
    const links = { coordinators: ['10.244.0.5'], routes: [way('10.244.0.0', 16, 'ovn0')] }

    expect(refusal(links, 'bond0')).toBeUndefined()
    expect(refusal({ ...links, isTalos: true }, 'bond0')).toMatch('the Talos API at 192.0.2.7')
    expect(refusal({ ...links, isTalos: true }, 'eth2')).toBeUndefined()
  })

  it('neither suggests nor starts a trial move of the management link into a bridge', () => {
    const spec = { name: 'br-new', ports: [{ name: 'br0', links: ['br0'] }], datapath } as const
    const step = { type: 'Make', uid: 'u1', spec } as const

    expect(findManagementPort(step, node, [])).toBeDefined()
    expect(findManagementPort(step, { ...node, isTalos: true }, [])).toBeUndefined()
    expect(refusal({ isTalos: true }, 'br0')).not.toMatch('--trial')
  })
})
