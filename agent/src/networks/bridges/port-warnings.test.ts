import { expect, it } from 'vitest'
import { type Cabling, findPortWarnings } from './port-warnings.ts'
import { linkRow, portRow } from './rows-fixture.ts'
import type { SwitchLink, SwitchPort } from './switch.ts'

const to = (chassisId: string, systemName?: string) => [
  { chassisId, portId: '1', ...(systemName && { systemName }) },
]

const NO_NEIGHBORS: Cabling = new Map()

/** A bond of eth1 and eth2, its links and settings with these differences. */
function bond(
  first: Partial<SwitchLink> = {},
  second: Partial<SwitchLink> = {},
  over: Partial<SwitchPort> = {},
) {
  return portRow('bond0', [linkRow('eth2', second), linkRow('eth1', first)], over)
}

const lacp = { lacp: 'active' }

it.each<[string, SwitchPort, Cabling, string[]]>([
  ['a healthy bond', bond(), NO_NEIGHBORS, []],
  ['one unplugged cable', bond({ hasCarrier: false }), NO_NEIGHBORS, ['bond bond0: eth1 is down']],
  [
    'two unplugged cables',
    bond({ hasCarrier: false }, { hasCarrier: false }),
    NO_NEIGHBORS,
    ['bond bond0 carries no traffic: eth1 and eth2 are down'],
  ],
  ['negotiated LACP', bond({ isAgreed: true }, { isAgreed: true }, lacp), NO_NEIGHBORS, []],
  [
    'one end without LACP',
    bond({ isAgreed: false }, { isAgreed: true }, lacp),
    NO_NEIGHBORS,
    ['bond bond0: LACP negotiation has failed on eth1'],
  ],
  [
    'one end without LACP, the other without a cable',
    bond({ isAgreed: false }, { hasCarrier: false, isAgreed: true }, lacp),
    NO_NEIGHBORS,
    ['bond bond0 carries no traffic: eth2 is down, LACP negotiation has failed on eth1'],
  ],
  [
    'members of different speed',
    bond({ speedBps: 25e9 }, { speedBps: 1e9 }),
    NO_NEIGHBORS,
    ['bond bond0: eth1 has 25 Gbit/s, eth2 has 1 Gbit/s'],
  ],
  ['an unknown speed', bond({ speedBps: undefined }), NO_NEIGHBORS, []],
  [
    'both cables at one switch',
    bond(),
    new Map([
      ['eth1', to('00:01', 'tor-1')],
      ['eth2', to('00:01', 'tor-1')],
    ]),
    ['bond bond0: all its links connect to tor-1'],
  ],
  [
    'a cable at each switch',
    bond(),
    new Map([
      ['eth1', to('00:01')],
      ['eth2', to('00:02')],
    ]),
    [],
  ],
  ['one unknown LLDP neighbor', bond(), new Map([['eth1', to('00:01')]]), []],
  [
    'a link with several LLDP neighbors',
    bond(),
    new Map([
      ['eth1', [...to('00:01'), ...to('00:02')]],
      ['eth2', to('00:01')],
    ]),
    [],
  ],
  [
    'an MTU below the requested value',
    portRow('eth1', [linkRow('eth1', { wantedMtuBytes: 9_000 })]),
    NO_NEIGHBORS,
    ['eth1 has MTU 1500, not 9000'],
  ],
])(
  'a bridge port gets the warnings, if any, that its cabling calls for: %s',
  (_what, port, cabling, messages) => {
    const remarks = findPortWarnings(port, cabling)
    expect(remarks.map(({ message }) => message)).toEqual(messages)
    expect(remarks.some(({ isDead }) => isDead)).toBe(
      messages.join().includes('carries no traffic'),
    )
  },
)
