/** Disks behind RAID controllers: how they are found, and that each is known as one. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner } from '@keelson/shared/exec'
import { identifyDisks } from '@keelson/shared/hardware'
import type { DiskFacts } from '@keelson/shared/model'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createCounterHistory } from '../counter-history.ts'
import { createSysReader } from '../sysfs/reader.ts'
import { type TempTree, tempTree } from '../test-trees.ts'
import { scanRaidControllers } from './raid-scan.ts'
import { createSmartPoller } from './smart-poller.ts'

/** smartctl with answers by type of device; of others it says that nothing is there. */
function smartctl(answers: Readonly<Record<string, object>>): CommandRunner {
  return {
    async run({ args }: Command) {
      const type = args.includes('--scan') ? '--scan' : (args[args.indexOf('-d') + 1] ?? '')
      const answer = answers[type] ?? { smartctl: { messages: [{ string: `no ${type}` }] } }
      return { exitCode: 0, stdout: JSON.stringify(answer), stderr: '', durationMs: 1 }
    },
  }
}

/** A controller of a SCSI host with SCSI devices, each of a type and with its generic device. */
function addHost(
  tree: TempTree,
  host: number,
  driver: string,
  devices: Readonly<Record<string, readonly [type: number, generic: string]>> = {},
): void {
  const pci = `/sys/devices/pci0000:00/0000:0${host}:00.0/host${host}`
  tree.write(`${pci}/scsi_host/host${host}/proc_name`, `${driver}\n`)
  tree.link(`/sys/class/scsi_host/host${host}`, `../../..${pci}/scsi_host/host${host}`)

  for (const [address, [type, generic]] of Object.entries(devices)) {
    tree.write(`${pci}/target/${address}/type`, `${type}\n`)
    tree.link(`/sys/bus/scsi/devices/${address}`, `../../../..${pci}/target/${address}`)
    tree.link(`/sys/class/scsi_generic/${generic}/device`, `../../../..${pci}/target/${address}`)
  }
}

const disk = { serial_number: 'S1', device_type: { scsi_value: 0, name: 'disk' } }
const enclosure = { scsi_product: 'Expander', device_type: { scsi_value: 13, name: 'enclosure' } }

describe('the scan for disks behind a RAID controller', () => {
  it.each<[string, (tree: TempTree) => void, object, readonly string[]]>([
    [
      'hpsa with one dead disk',
      (tree) => addHost(tree, 2, 'hpsa', { '2:1:0:0': [0, 'sg0'], '2:0:0:0': [12, 'sg1'] }),
      { 'cciss,0': disk, 'cciss,3': disk, 'cciss,4': enclosure, 'cciss,30': disk },
      ['/dev/sg1 cciss,0', '/dev/sg1 cciss,3'],
    ],
    [
      'smartpqi',
      (tree) => addHost(tree, 2, 'smartpqi', { '2:1:0:0': [0, 'sg4'] }),
      { 'cciss,1': disk },
      ['/dev/sg4 cciss,1'],
    ],
    [
      'hpsa without generic devices',
      (tree) => {
        addHost(tree, 2, 'hpsa')
        const pci = '/sys/devices/pci0000:00/0000:02:00.0/host2/target/2:1:0:0/block/sdc'
        tree.write(`${pci}/size`, '1')
        tree.link('/sys/block/sdc', `../..${pci}`)
      },
      { 'cciss,0': disk },
      ['/dev/sdc cciss,0'],
    ],
    [
      'two aacraid controllers',
      (tree) => {
        addHost(tree, 2, 'aacraid', { '2:1:7:0': [0, 'sg0'] })
        addHost(tree, 3, 'aacraid', { '3:0:0:0': [0, 'sg1'], '3:1:4:0': [0, 'sg2'] })
      },
      {},
      ['/dev/aac0 aacraid,0,0,7', '/dev/aac1 aacraid,1,0,4'],
    ],
    [
      'arcmsr, in its second enclosure',
      (tree) => addHost(tree, 2, 'arcmsr', { '2:0:0:0': [0, 'sg0'], '2:0:16:0': [3, 'sg1'] }),
      { 'areca,1/2': disk, 'areca,12/2': disk },
      ['/dev/sg1 areca,1/2', '/dev/sg1 areca,12/2'],
    ],
    ['3w-9xxx', (tree) => addHost(tree, 2, '3w-9xxx'), { '3ware,5': disk }, ['/dev/twa0 3ware,5']],
    [
      'megaraid_sas, excluding disks that the kernel sees',
      (tree) => addHost(tree, 2, 'megaraid_sas'),
      {
        '--scan': {
          devices: [
            { name: '/dev/sda', type: 'scsi' },
            { name: '/dev/bus/2', type: 'megaraid,8' },
          ],
        },
      },
      ['/dev/bus/2 megaraid,8'],
    ],
  ])('lists the disks that smartctl can address: %s', async (_, build, answers, expected) => {
    using tree = tempTree()
    build(tree)

    const reader = createSysReader(tree.root)
    const { devices, problems } = await scanRaidControllers(reader, smartctl({ ...answers }))
    expect(devices.map(({ path, type }) => `${path} ${type}`)).toEqual(expected)
    expect(devices.every(({ controller }) => /^0000:0[23]:00.0$/.test(controller ?? ''))).toBe(true)
    expect(problems).toEqual([])
  })

  const missing = new KeelsonError('FAILED_PRECONDITION', 'smartctl is not installed')
  it.each<[string, string, CommandRunner, string]>([
    ['without its generic device', 'hpsa', smartctl({}), 'load the kernel module sg'],
    ['that does not answer', '3w-sas', smartctl({}), 'no 3ware,23'],
    ['that smartctl does not know', 'ips', smartctl({}), 'smartctl does not know controllers'],
    ['without smartctl', '3w-sas', { run: () => Promise.reject(missing) }, missing.message],
  ])(
    'reports why it cannot list the disks of a controller %s',
    async (_, driver, runner, reason) => {
      using tree = tempTree()
      addHost(tree, 2, driver)
      const { devices, problems } = await scanRaidControllers(createSysReader(tree.root), runner)
      expect(devices).toEqual([])
      expect(problems).toEqual([
        expect.stringContaining(
          `behind the ${driver} controller 0000:02:00.0 are not known: ${reason}`,
        ),
      ])
    },
  )
})

describe('a physical disk', () => {
  /** What the watch knows when the disk is behind a controller, and the kernel may show it too. */
  async function watched(answer: object, shown: DiskFacts['disks'] = []) {
    using tree = tempTree()
    addHost(tree, 2, 'megaraid_sas')

    const scan = { devices: [{ name: '/dev/bus/2', type: 'megaraid,0' }] }
    const clock = createFakeClock()
    const watch = createSmartPoller({
      clock,
      reader: createSysReader(tree.root),
      history: createCounterHistory(clock),
      runner: smartctl({ '--scan': scan, 'megaraid,0': answer, '-j': answer }),
    })

    await watch.ask({ disks: shown })
    return watch
  }

  /** The disk as the kernel shows it. */
  const direct = (kernelModel: string, label?: string) => {
    const raw = { kernelName: 'sdb', kernelModel, serial: 'S9', wwid: undefined, sizeBytes: 512 }
    const marks = { ...raw, transport: undefined, namespaceId: undefined }
    const [found] = identifyDisks([{ raw: marks, label, place: 'x' }], () => undefined)
    return found!.uid
  }

  const status = { serial_number: 'S9', smart_status: { passed: true } }
  const sas = { vendor: 'SEAGATE', product: 'ST2400MM0129' }
  it.each<[string, object, string]>([
    ['SAS, 7.0', { ...sas, model_name: 'SEAGATE ST2400MM0129' }, 'ST2400MM0129'],
    ['SAS, 7.3', { scsi_vendor: sas.vendor, scsi_product: sas.product }, 'ST2400MM0129'],
    ['SAS, 7.5', { scsi_product: sas.product, model_name: 'SEAGATE ST2400MM0129' }, 'ST2400MM0129'],
    ['SATA', { model_name: 'Samsung SSD 870 EVO 4TB' }, 'Samsung SSD 870'],
  ])(
    'has the same UID behind a RAID controller as when attached directly: %s',
    async (_, names, kernelModel) => {
      const watch = await watched({ ...status, ...names })
      expect(watch.controllerDisks().map(({ uid }) => uid)).toEqual([direct(kernelModel)])
    },
  )

  it.each([undefined, 'fast'])(
    'is listed once if both the kernel and the RAID controller report it (disk label: %s)',
    async (label) => {
      const model = 'Samsung SSD 870 EVO 4TB'
      const uid = direct('Samsung SSD 870', label)
      const rest = { paths: [], links: [], partitions: [], holders: [], signature: '' }
      const shown = {
        uid,
        identity: 'SERIAL',
        kernelName: 'sdb',
        model,
        serial: 'S9',
        ...rest,
      } as const

      const watch = await watched({ ...status, model_name: model, temperature: { current: 30 } }, [
        shown,
      ])

      expect(watch.controllerDisks()).toEqual([])
      expect(watch.readings().map((reading) => reading.uid)).toEqual([uid])
    },
  )

  it('gets its health status through the RAID controller if only the controller can read its SMART data', async () => {
    const uid = direct('ST2400MM0129', 'fast')
    const rest = { paths: [], links: [], partitions: [], holders: [], signature: '' }
    const disk = { uid, identity: 'LABEL', kernelName: 'sdb', transport: 'RAID', ...rest } as const
    const answer = {
      ...status,
      ...sas,
      smart_status: { passed: false },
      temperature: { current: 70 },
    }

    const watch = await watched(answer, [{ ...disk, model: 'ST2400MM0129', serial: 'S9' }])
    expect([watch.tells(uid), watch.controllerDisks()]).toEqual([true, []])
    expect(watch.evidence(uid, [])).toMatchObject({ predictsFailure: true, wasHot: true })
  })
})
