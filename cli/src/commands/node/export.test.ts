import { type DeepPartial, HardwareInventory, Node } from '@keelson/shared/api'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { csv } from '../../output/index.ts'
import { createFakeCluster, type FakeCluster, NOW_MS } from '../../testing/index.ts'

const meta = (name: string) => ({ name, status: 1 as const, collectedAt: new Date(NOW_MS) })
const port = { kind: 1 as const, adminUp: true, mtu: 9000, master: 'bond0', duplex: 1 as const }
const report: DeepPartial<HardwareInventory> = {
  collectedAt: new Date(NOW_MS),
  sections: [
    {
      meta: meta('system'),
      facts: {
        $case: 'system',
        value: { vendor: 'Dell Inc.', product: 'PowerEdge R660', serial: '7XK2M04' },
      },
    },
    {
      meta: meta('disks'),
      facts: {
        $case: 'disks',
        value: { disks: [{ kernelName: 'sda', uid: 'a', identity: 2, model: '=1+1,2' }] },
      },
    },
    {
      meta: meta('nics'),
      facts: {
        $case: 'nics',
        value: {
          links: [
            {
              ...port,
              name: 'eno1',
              speedMbps: 25_000,
              permanentMac: 'b8:ce:f6:bb:00:10',
              neighbour: { chassisId: '44:38:39:00:00:01', systemName: 'tor-a', portId: 'swp7' },
            },
            { name: 'bond0', kind: 3, adminUp: true, mac: 'b8:ce:f6:bb:00:10' },
            { name: 'tap1', kind: 9 },
          ],
        },
      },
    },
  ],
}

const hardware = HardwareInventory.fromPartial(report)

let cluster: FakeCluster
beforeAll(async () => {
  cluster = await createFakeCluster()
  const labels = { 'topology.kubernetes.io/rack': 'a1' }
  const nodes = [Node.fromPartial({ meta: { name: 'n1', labels }, spec: {}, status: {} })]
  cluster.services = {
    nodes: {
      listNodes: async () => ({ nodes, nextPageToken: '', resourceVersion: 1n }),
      getNodeHardware: async () => ({ hardware, readings: undefined }),
    },
  }
})
afterAll(() => cluster.close())

const lines = async (line: string) => (await cluster.run(line)).stdout.trimEnd().split('\r\n')

describe('node export', () => {
  it('writes one CSV row per hardware part, and escapes values that look like spreadsheet formulas', async () => {
    expect(await lines('node export csv')).toEqual([
      'node,kind,place,vendor,model,serial,firmware,sizeBytes,speedMbps,address,switch,switchPort',
      'n1,machine,machine,Dell Inc.,PowerEdge R660,7XK2M04,,,,,,',
      `n1,disk,sda,,"'=1+1,2",,,,,,,`,
      'n1,port,eno1,,,,,,25000,b8:ce:f6:bb:00:10,tor-a,swp7',
    ])
  })

  it.each([
    [
      'netbox-devices --site ams1',
      'name,role,manufacturer,device_type,serial,status,site,rack',
      ['n1,Server,Dell Inc.,PowerEdge R660,7XK2M04,active,ams1,a1'],
    ],
    [
      'netbox-interfaces',
      'device,name,type,lag,enabled,mtu,speed,duplex',
      ['n1,bond0,lag,,true,,,', 'n1,eno1,25gbase-x-sfp28,bond0,true,9000,25000000,full'],
    ],
    [
      'netbox-mac-addresses',
      'mac_address,device,interface,is_primary',
      ['b8:ce:f6:bb:00:10,n1,eno1,true'],
    ],
    [
      'netbox-inventory-items',
      'device,name,status,part_id,serial,discovered,description',
      ['n1,disk sda,active,"=1+1,2",,true,"=1+1,2"'],
    ],
  ])(
    'in the format %s writes the columns that NetBox expects for an import',
    async (format, header, rows) => {
      expect(await lines(`node export ${format}`)).toEqual([header, ...rows])
    },
  )

  it('prints the exported rows as a JSON array with -o json', async () => {
    const { stdout } = await cluster.run('node export netbox-mac-addresses -o json')
    expect(JSON.parse(stdout)).toMatchObject([{ device: 'n1', interface: 'eno1' }])
  })

  it.each([
    ['xml', 'unknown format "xml"; use one of csv, netbox-devices'],
    ['netbox-devices', '--site NAME'],
  ])(
    'refuses "%s" with a usage error, because the format is unknown or needs another flag',
    async (format, problem) => {
      const { code, stderr } = await cluster.run(`node export ${format}`)
      expect([code, stderr]).toEqual([2, expect.stringContaining(problem)])
    },
  )
})

describe('a CSV cell', () => {
  it.each([
    ['a "b"', '"a ""b"""'],
    ['two\nlines', '"two\nlines"'],
    ['-1', "'-1"],
    ['=1+1', "'=1+1"],
    ['@a,b', `"'@a,b"`],
    [' padded', '" padded"'],
    [-1, '-1'],
    [false, 'false'],
    [undefined, ''],
  ])('with the value %j is written as %j', (value, cell) => {
    expect(csv([{ x: value, y: 1 }], true)).toBe(`x,y\r\n${cell},1\r\n`)
  })
})
