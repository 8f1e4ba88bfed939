import type { DesiredItem } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { observeBridges, planBridge } from './plan-bridge.ts'
import { linkRow, portRow } from './rows-fixture.ts'
import type { BridgeStep } from './step.ts'
import type { SwitchBridge, SwitchLink, SwitchPort } from './switch.ts'

function port(name: string, rest: Partial<SwitchLink> = {}) {
  return portRow(name, [linkRow(name, rest)])
}

function there(ports: readonly SwitchPort[], rest: Partial<SwitchBridge> = {}): SwitchBridge {
  return { row: 'r1', name: 'br-lan', datapathType: 'system', uid: 'u1', ports, ...rest }
}

const spec = { name: 'br-lan', ports: ['eth1', 'eth2'], datapath: 'System' } as const
const link = (name: string) => ({ name, links: [name] })
const both = [port('eth1'), port('eth2')]
const added = { type: 'Change', uid: 'u1', remove: [] } as const
const item = { kind: 'bridge', uid: 'u1', intent: 'Present' } as const
const bond = { name: 'bond0', links: ['eth1', 'eth2'], mode: 'BalanceSlb', lacp: 'Active' }
const wantsBond = { ports: [bond] as never }
const bondSpec = {
  name: 'bond0',
  links: ['eth1', 'eth2'],
  bond: { mode: 'BalanceSlb', lacp: 'Active' },
} as const

const bondRow = (over: Partial<SwitchPort> = {}) =>
  portRow('bond0', [linkRow('eth2'), linkRow('eth1')], {
    bondMode: 'balance-slb',
    lacp: 'active',
    ...over,
  })

const CASES: readonly [
  what: string,
  wanted: Partial<typeof spec> | 'Absent',
  seen: SwitchBridge | undefined,
  step: BridgeStep | undefined,
][] = [
  [
    'the bridge does not exist',
    {},
    undefined,
    { type: 'Make', uid: 'u1', spec: { ...spec, ports: spec.ports.map(link) } },
  ],
  ['the bridge matches its spec', {}, there(both), undefined],
  ['the kernel’s datapath has no name', {}, there(both, { datapathType: '' }), undefined],
  ['a port is gone', {}, there([port('eth1')]), { ...added, set: [link('eth2')] }],
  [
    'a port was added by hand and lacks the ownership mark',
    {},
    there([port('eth1'), { ...port('eth2'), uid: undefined }]),
    { ...added, set: [link('eth2')] },
  ],
  [
    'a port is not wanted any more, and a guest has one of its own',
    { ports: ['eth1'] as never },
    there([...both, { ...port('tap0'), uid: undefined }]),
    { type: 'Change', uid: 'u1', set: [], remove: ['eth2'] },
  ],
  [
    'the datapath differs',
    {},
    there(both, { datapathType: 'netdev' }),
    { ...added, set: [], datapath: 'System' },
  ],
  [
    'a link is administratively down',
    {},
    there([port('eth1', { isDown: true }), port('eth2')]),
    { type: 'SwitchOn', links: ['eth1'] },
  ],
  ['a bond matches its spec', wantsBond, there([bondRow()]), undefined],
  [
    'two links are to be a bond',
    wantsBond,
    there(both),
    { type: 'Change', uid: 'u1', set: [bondSpec], remove: ['eth1', 'eth2'] },
  ],
  [
    'the mode of a bond was changed by hand',
    wantsBond,
    there([bondRow({ bondMode: 'active-backup' })]),
    { ...added, set: [bondSpec] },
  ],
  [
    'a bond has lost a link',
    wantsBond,
    there([{ ...bondRow(), links: [linkRow('eth1')] }]),
    { ...added, set: [bondSpec] },
  ],
  [
    'a VLAN and an MTU that the spec omits were set by hand',
    {},
    there([{ ...port('eth1', { wantedMtuBytes: 9_000 }), vlanId: 7 }, port('eth2')]),
    undefined,
  ],
  [
    'a VLAN is not asked for any more',
    {},
    there([{ ...port('eth1'), vlanId: 7, asked: 'vlan' }, port('eth2')]),
    { ...added, set: [link('eth1')] },
  ],
  [
    'a port is to be in another VLAN',
    { ports: [{ name: 'eth1', vlanId: 8 }] as never },
    there([{ ...port('eth1'), vlanId: 7, asked: 'vlan' }]),
    { ...added, set: [{ ...link('eth1'), vlanId: 8 }] },
  ],
  [
    'a link needs a larger MTU',
    { ports: [{ name: 'eth1', mtuBytes: 9_000 }] as never },
    there([{ ...port('eth1', { wantedMtuBytes: 1_500 }), asked: 'mtu' }]),
    { ...added, set: [{ ...link('eth1'), mtuBytes: 9_000 }] },
  ],
  ['a link is missing', {}, there([port('eth1', { number: -1 }), port('eth2')]), undefined],
  [
    'the bridge has another name',
    {},
    there(both, { name: 'br-old' }),
    { type: 'Remove', uid: 'u1' },
  ],
  ['the bridge is to be deleted', 'Absent', there(both), { type: 'Remove', uid: 'u1' }],
  ['the bridge is already deleted', 'Absent', undefined, undefined],
]

describe('planBridge', () => {
  it.each(CASES)(
    'chooses the next step, if any is needed, when %s',
    (_what, wanted, bridge, step) => {
      const desired: DesiredItem =
        wanted === 'Absent'
          ? { ...item, intent: 'Absent', spec: {} }
          : { ...item, spec: { ...spec, ...wanted } }

      expect(planBridge(desired, observeBridges(bridge ? [bridge] : []).get('u1'))).toEqual(step)
    },
  )

  it.each([
    [
      { ...spec, datapath: 'Fast' },
      'datapath "Fast" is invalid: expected ("System" | "Userspace")',
    ],
    [{ ...spec, datapath: undefined }, 'datapath is missing'],
    [{ ...spec, ports: 'eth1' }, 'ports "eth1" is invalid: expected Array'],
    [{ ...spec, ports: ['eth1', 7] }, '7 is not a valid interface name'],
    [{ ...spec, name: 'a-name-of-16-long' }, '"a-name-of-16-long" is not a valid interface name'],
    [{ ...spec, name: '..' }, '".." is not a valid interface name'],
    [{ ...spec, ports: ['br-lan'] }, 'br-lan cannot be a port of itself'],
    [{ ...spec, ports: ['eth1', bond] }, 'eth1 is in two of its ports'],
    [{ ...spec, ports: [{ ...bond, links: ['eth1'] }] }, 'links needs at least two interfaces'],
    [{ ...spec, ports: [{ ...bond, mode: 'Fast' }] }, 'ports[0].mode "Fast" is invalid'],
    [{ ...spec, ports: [{ name: 'eth1', vlanId: '7' }] }, 'vlanId "7" is not an integer'],
    [{ ...spec, ports: [{ name: 'eth1', trunks: [7] }] }, 'ports[0].trunks needs a newer agent'],
  ])('refuses the invalid bridge spec %j', (wrong, message) => {
    expect(() => planBridge({ ...item, spec: wrong }, undefined)).toThrow(message)
  })
})

describe("planBridge for a bridge that contains the node's management link", () => {
  const trial = { uid: 'u1', link: 'eth1', state: 'Confirmed', isAstray: false } as const
  const wanted = { ...item, spec: { ...spec, trial: true } }
  const without = { ...item, spec: { ...spec, ports: ['eth2'] } }
  const gone = { ...item, intent: 'Absent', spec: {} } as const
  const leave = { type: 'Leave', uid: 'u1' }

  it.each<
    [string, DesiredItem, SwitchBridge[], Partial<typeof trial> | object, object | undefined]
  >([
    ['the link is in the bridge', wanted, [there(both)], {}, undefined],
    ['the node has rebooted', wanted, [there(both)], { isAstray: true }, { type: 'Enter' }],
    ['the trial is being rolled back', wanted, [there([])], { state: 'Trying' }, undefined],
    [
      'the trial was rolled back',
      wanted,
      [there([])],
      { state: 'Undone' },
      { type: 'Change', trial: true },
    ],
    ['the bridge was deleted by hand', wanted, [], { isAstray: true }, { type: 'Make' }],
    ['the link is no longer in the spec', without, [there(both)], {}, leave],
    ['the bridge is to be deleted', gone, [there(both)], {}, leave],
    ['the bridge is to be deleted, but is already gone', gone, [], {}, leave],
  ])('chooses the next step, if any is needed, when %s', (_what, desired, bridges, over, step) => {
    const seen = observeBridges(bridges, new Map(), { ...trial, ...over }).get('u1')
    const next = planBridge(desired, seen)
    if (step === undefined) expect(next).toBeUndefined()
    else expect(next).toMatchObject(step)
  })
})

describe('the status of a bridge', () => {
  const fate = (...ports: SwitchPort[]) => observeBridges([there(ports)]).get('u1')

  it('names the ports that Open vSwitch could not add', () => {
    expect(fate(port('eth1'), port('eth2', { number: -1, error: 'no such device' }))).toMatchObject(
      {
        status: { ports: [{ name: 'eth1' }, { name: 'eth2', error: 'no such device' }] },
        finding: { phase: 'Failed', message: 'port eth2: no such device' },
      },
    )
  })

  it('is not ready until ovs-vswitchd has processed the bridge', () => {
    const message = 'ovs-vswitchd has not applied the configuration yet'
    const waiting = { ...port('eth1'), links: [{ ...port('eth1').links[0]!, number: undefined }] }
    expect(fate(waiting)?.finding).toEqual({ phase: 'Pending', message })
    expect(fate(port('eth1'))).not.toHaveProperty('finding')
  })

  it('is not reported for bridges that Keelson does not own', () => {
    expect(observeBridges([there([], { uid: undefined })]).size).toBe(0)
  })
})
