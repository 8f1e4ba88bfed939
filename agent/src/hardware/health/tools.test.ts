/** What tools print, oddities included, and what is made of it. The outputs are made up. */
import { describe, expect, it } from 'vitest'
import { createSysReader } from '../sysfs/reader.ts'
import { tempTree } from '../test-trees.ts'
import { parseBmc } from './bmc.ts'
import { parseSensors } from './bmc-sensors.ts'
import { omitErrorFreeControllers, readMemoryErrors } from './edac.ts'
import { parseNeighbours } from './lldp.ts'

describe('parsing lldpcli output', () => {
  const heard = (name: string, port: string) => ({
    name,
    via: 'LLDP',
    chassis: [{ id: [{ type: 'mac', value: '8e:08:cc:92:6f:9b' }], name: [{ value: 'tor-a-12' }] }],
    port: [
      { id: [{ type: 'local', value: port }], descr: [{ value: 'n1' }], mfs: [{ value: '9236' }] },
    ],
    vlan: [
      { 'vlan-id': '7', pvid: 'no', value: 'guests' },
      { 'vlan-id': '100', pvid: 'yes', value: 'hosts' },
    ],
  })

  it('yields the switch port at the other end of each cable', () => {
    const output = JSON.stringify({
      lldp: [{ interface: [heard('eth0', 'Et1'), heard('eth1', 'Et2')] }],
    })

    const neighbours = parseNeighbours(output)
    expect(neighbours).toBeInstanceOf(Map)
    expect([...(neighbours as ReadonlyMap<string, unknown>).keys()]).toEqual(['eth0', 'eth1'])
    expect((neighbours as ReadonlyMap<string, unknown>).get('eth1')).toEqual([
      {
        chassisId: '8e:08:cc:92:6f:9b',
        systemName: 'tor-a-12',
        portId: 'Et2',
        portDescription: 'n1',
        vlanId: 100,
        maxFrameBytes: 9236,
      },
    ])
  })
  it('yields an empty map if there are no neighbors, and an error if the output is unreadable', () => {
    expect(parseNeighbours('{"lldp":[{}]}')).toEqual(new Map())
    expect(parseNeighbours('')).toBe('lldpcli gave no readable answer')
  })
})

describe('parsing ipmitool output', () => {
  it('yields the identity and address of the BMC', () => {
    const controller = `Firmware Revision         : 7.00
IPMI Version              : 2.0
Manufacturer ID           : 674
Manufacturer Name         : DELL Inc
Product Name              : Unknown (0x100)`

    const lan = `Set in Progress         : Set Complete
IP Address Source       : DHCP Address
IP Address              : 10.0.8.12
MAC Address             : D0:8E:79:00:00:01
802.1q VLAN ID          : Disabled`

    expect(parseBmc(controller, lan)).toEqual({
      present: true,
      address: '10.0.8.12',
      addressSource: 'dhcp',
      mac: 'd0:8e:79:00:00:01',
      vlanId: 0,
      firmware: '7.00',
      vendor: 'DELL Inc',
      ipmiVersion: '2.0',
    })
  })

  it('yields sensor values and the components that they belong to', () => {
    const output = `Inlet Temp       | 05h | ok  |  7.1 | 21 degrees C
Temp             | 0Eh | ok  |  3.1 | 55 degrees C
Temp             | 0Fh | ok  |  3.2 | 57 degrees C
Pump             | 10h | ok  | 99.1 | 900 RPM
Pump             | 11h | ok  | 99.1 | 910 RPM
Power Supply 1   | 12h | ok  | 10.1 | 110 Watts, Presence detected
Fan2             | 31h | ns  |  7.1 | No Reading
`

    expect(parseSensors(output).sensors).toEqual([
      { name: 'Inlet Temp', value: 21, unit: 'degrees C', part: 'system board 1' },
      { name: 'Temp of processor 1', value: 55, unit: 'degrees C', part: 'processor 1' },
      { name: 'Temp of processor 2', value: 57, unit: 'degrees C', part: 'processor 2' },
      { name: 'Pump (10h)', value: 900, unit: 'RPM' },
      { name: 'Pump (11h)', value: 910, unit: 'RPM' },
      { name: 'Power Supply 1', value: 110, unit: 'Watts', part: 'power supply 1' },
    ])
  })

  it.each<[string, string, string | undefined]>([
    ['Fan1 | 30h | cr | 7.1', '0 RPM', 'Fan1'],
    ['Status | 85h | ok | 10.1', 'Presence detected', undefined],
    [
      'Status | 86h | ok | 10.2',
      'Presence detected, Power Supply AC lost',
      'Status of power supply 2: Power Supply AC lost',
    ],
    [
      'Status | 86h | ok | 10.2',
      'Presence detected, AC out-of-range, but present',
      'Status of power supply 2: AC out-of-range',
    ],
    [
      'Power Supply 2 | 13h | ok | 10.2',
      '0 Watts, Presence detected, Failure detected',
      'Power Supply 2: Failure detected',
    ],
    ['Drive 3 | 90h | ok | 4.4', 'Drive Present, Drive Fault', 'Drive 3 of disk 4: Drive Fault'],
    ['CPU1 | 20h | ok | 3.1', 'Predictive Failure Deasserted', undefined],
    ['PS Redundancy | 77h | ok | 7.1', 'Fully Redundant', undefined],
    ['PS Redundancy | 77h | ok | 7.1', 'Redundancy Lost', 'PS Redundancy: Redundancy Lost'],
    ['ROMB Battery | 17h | ok | 11.1', 'Failed', 'ROMB Battery of add-in card 1: Failed'],
  ])(
    'flags a sensor as critical only if it is out of range or has failed: %s | %s',
    (sensor, reading, critical) => {
      expect(parseSensors(`${sensor} | ${reading}`).critical).toEqual(critical ? [critical] : [])
    },
  )
})

describe('memory errors', () => {
  const errorsOf = (files: Readonly<Record<string, string | number>>) => {
    using tree = tempTree()

    for (const [file, text] of Object.entries(files)) {
      tree.write(`/sys/devices/system/edac/mc/${file}`, `${text}\n`)
    }

    const read = readMemoryErrors(createSysReader(tree.root))
    return omitErrorFreeControllers(read).map((one) => [
      one.id,
      one.correctableErrors,
      one.uncorrectableErrors,
    ])
  }

  const module = (place: string, label: string, ce: number) => ({
    [`${place}/dimm_label`]: label,
    [`${place}/dimm_ce_count`]: ce,
    [`${place}/dimm_ue_count`]: 0,
  })

  const controller = (name: string, all: number, unplaced: number) => ({
    [`${name}/ce_count`]: all,
    [`${name}/ue_count`]: all,
    [`${name}/ce_noinfo_count`]: unplaced,
    [`${name}/ue_noinfo_count`]: unplaced,
  })

  it('are listed by DIMM label, or by location if labels are not unique', () => {
    const modules = {
      ...module('mc0/dimm0', 'A1', 3),
      ...module('mc0/dimm10', 'same', 0),
      ...module('mc1/dimm2', 'same', 1),
    }

    expect(errorsOf({ ...modules, ...controller('mc0', 3, 0) })).toEqual([
      ['A1', 3, 0],
      ['mc0/dimm10', 0, 0],
      ['mc1/dimm2', 1, 0],
    ])
  })

  it('without a known DIMM are attributed to the memory controller', () => {
    const files = { ...module('mc0/dimm0', 'A1', 0), ...controller('mc0', 5, 5) }
    expect(errorsOf(files)).toEqual([
      ['A1', 0, 0],
      ['mc0', 5, 5],
    ])
  })

  it('are all attributed to the memory controller if there are no DIMM counters', () => {
    expect(errorsOf(controller('mc0', 2, 0))).toEqual([['mc0', 2, 2]])
  })
})
