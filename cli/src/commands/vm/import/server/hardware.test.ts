import { readFileSync } from 'node:fs'
import { Network, VirtualMachineSpec } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { type ImportFlags, importFlags } from '../spec.ts'
import { checkBoot } from './boot.ts'
import { findListedVm, importedName } from './connect.ts'
import { chooseDisks, hardwareOmissions, serverVmSpec } from './hardware.ts'
import { mapInterfaces } from './interfaces.ts'
import { readLibvirtVm } from './libvirt-vm.ts'
import { readProxmoxVm } from './proxmox-vm.ts'
import type { SourceVm } from './source.ts'

const NO_FLAGS = Object.fromEntries(
  Object.entries(importFlags).map(([name, { absent }]) => [name, absent]),
) as ImportFlags

const VLAN = { kind: 'NETWORK_KIND_VLAN', vlanId: 20, subnets: [{ cidr: '10.20.0.0/24' }] }
const DMZ = Network.fromJSON({ meta: { name: 'dmz' }, spec: VLAN })
const NETWORKS = [DMZ, Network.fromJSON({ meta: { name: 'lan' }, spec: {} })]

function testdata(name: string): string {
  return readFileSync(new URL(`testdata/${name}`, import.meta.url), 'utf8')
}

function convert(
  vm: SourceVm,
  given: Partial<ImportFlags> = {},
): { spec: unknown; notKept: string[] } {
  const flags = { ...NO_FLAGS, ...given }
  const disks = chooseDisks(vm, flags).map((disk) => ({ ...disk, sizeBytes: 2 ** 20 }))
  const { interfaces, omissions } = mapInterfaces(vm.interfaces, flags, NETWORKS)
  const spec = serverVmSpec(vm, flags, {
    firmware: vm.firmware,
    disks,
    interfaces,
    cloudInit: undefined,
  })

  return {
    spec: VirtualMachineSpec.toJSON(spec),
    notKept: [...vm.omissions, ...omissions, ...hardwareOmissions(vm, flags)],
  }
}

it('converts a Proxmox VM with snapshots, pending changes, EFI, TPM and cloud-init disks', () => {
  const text = testdata('windows.conf')
  const vm = readProxmoxVm(text)
  expect(readProxmoxVm(`\ufeff${text.replaceAll('\n', '\r\n')}`)).toEqual(vm)
  expect(vm).toMatchObject({
    problems: [],
    startsAtBoot: true,
    uefiVariables: { name: 'local-lvm:vm-101-disk-0' },
    tpmState: { name: 'local-lvm:vm-101-disk-2' },
  })

  const { notKept, spec } = convert(vm, { mapNetwork: [['vmbr1', 'lan']] })
  expect(spec).toMatchObject({
    smbiosUuid: '5f1c3a52-7d0e-4b8a-9c47-2e6b1d9a0f33',
    compute: {
      vcpus: 6,
      memoryBytes: String(2 ** 33),
      firmware: 'FIRMWARE_UEFI_SECURE_BOOT',
      tpm: true,
      guestOs: 'GUEST_OS_WINDOWS',
    },
    disks: [
      { name: 'scsi2', bus: 'DISK_BUS_SCSI' },
      { name: 'ide2', bus: 'DISK_BUS_SATA', readOnly: true },
      { name: 'scsi1' },
      { name: 'scsi10', readOnly: true },
    ],
    interfaces: [
      {
        network: 'dmz',
        macAddress: 'bc:24:11:0a:0b:0c',
        ipAddresses: ['10.20.0.7'],
        limitBitsPerSecond: '104857600',
      },
      { network: 'lan', macAddress: 'bc:24:11:0a:0b:0d', model: 'INTERFACE_MODEL_E1000E' },
    ],
  })
  expect(notKept.map((line) => line.split(';')[0])).toEqual([
    'description: the notes',
    'cpu: the CPU type and flags',
    'hostpci0: PCI passthrough',
    'net0: firewall rules',
    'scsi1: mbps_rd=50',
    'unused0: a detached disk, whose data is not copied',
    'snapshots: before-update',
    'pending changes: delete net2, memory',
    'sockets: the CPU topology',
    'ide0: the cloud-init drive',
    'net2: the e1000 adapter',
    'net10: the disconnected interface on vmbr0',
    'ide2: the ide bus',
    'the order of the scsi disks',
    'PCI addresses, so Windows finds new adapters and uses DHCP',
    'the SMBIOS strings, and the disk names in /dev/disk/by-id',
  ])
})

it.each<[string, object]>([
  ['', { vcpus: 1, memoryBytes: 2 ** 29, firmware: 'bios', isQ35: false, hasLocalClock: false }],
  ['smp: 2\ncores: 3', { vcpus: 6 }],
  ['bios: ovmf\nefidisk0: a:b,pre-enrolled-keys=1', { firmware: 'uefi' }],
  ['efidisk0: a:b,efitype=4m', { firmware: 'bios', uefiVariables: undefined }],
  ['tpmstate0: a:b', { hasTpm: true, tpmState: undefined }],
  ['ostype: wxp\nlocaltime: 0', { isWindows: true, hasLocalClock: false }],
  ['scsi0: a:b', { disks: [{ controller: 'lsi' }] }],
  ['future-key: secret', { omissions: ['future-key: this option'] }],
  ['lock: suspended\nvmstate: a:b', { problems: [expect.stringContaining('hibernated')] }],
  ['lock: backup', { problems: [expect.stringContaining('(backup)')] }],
  ['arch: aarch64', { problems: [expect.stringContaining('only x86')] }],
])(
  'translates the Proxmox options %j into the matching VM settings or import problems',
  (text, expected) => {
    expect(readProxmoxVm(text)).toMatchObject(expected)
  },
)

it.each([
  ['bootdisk: virtio0', 'virtio0 ide2 scsi0'],
  ['bootdisk: virtio0\nboot: dc', 'ide2 virtio0 scsi0'],
  ['bootdisk: virtio0\nboot: order=scsi0', 'scsi0 virtio0 ide2'],
])("sorts a Proxmox VM's disks into the boot order given by %j", (boot, order) => {
  const vm = readProxmoxVm(`scsi0: a:b\nvirtio0: a:c\ncdrom: a:iso/d.iso\n${boot}`)
  expect(chooseDisks(vm, NO_FLAGS).map(({ name }) => name)).toEqual(order.split(' '))
})

it('converts a libvirt domain into a VM spec, and lists the settings that are not kept', () => {
  const vm = { ...readLibvirtVm(testdata('desktop.xml')), startsAtBoot: false }
  expect(vm.uefiVariables?.name).toBe('/var/lib/libvirt/qemu/nvram/R&D_VARS.fd')
  expect(vm.disks).toMatchObject([
    { image: { pool: 'default', name: 'data.qcow2', format: 'qcow2' } },
    { image: { name: '/srv/top.qcow2', backingFiles: ['/dev/vg/base'] } },
    { problem: expect.stringContaining('network disk') },
  ])

  const network = [{ network: 'dmz', macAddress: '', ipAddresses: ['10.20.0.9'] }]
  const { notKept, spec } = convert(vm, { skipDisk: ['vdb'], network })
  expect(spec).toMatchObject({
    compute: { vcpus: 2, memoryBytes: String(2 ** 32), firmware: 'FIRMWARE_UEFI', tpm: true },
    disks: [{ name: 'vda' }, { name: 'hdb', bus: 'DISK_BUS_SATA' }],
    interfaces: [
      { network: 'dmz', macAddress: '52:54:00:00:00:01', ipAddresses: ['10.20.0.9'] },
      { network: 'lan', macAddress: '52:54:00:00:00:02', model: 'INTERFACE_MODEL_E1000E' },
    ],
  })
  expect(notKept.join()).toMatch(/sound.*shareable.*filterref.*spice.*vdb: skipped.*UTC.*i440FX/)
})

it('refuses to import a VM with an unclear network mapping, an unreadable memory size or an unknown disk to skip', () => {
  const vm = readProxmoxVm('memory: lots\nnet0: virtio,bridge=lan,tag=20')
  const flags: ImportFlags = { ...NO_FLAGS, mapNetwork: [['lan', 'lan']] }
  expect(mapInterfaces(vm.interfaces, flags, [DMZ, ...NETWORKS]).problems).toHaveLength(1)
  expect(() => convert(vm)).toThrow('no usable CPU count or memory size')
  expect(() => convert(vm, { skipDisk: ['scsi9'] })).toThrow('no disk "scsi9"')
})

it('derives a unique, valid name for each imported VM, even from duplicate or non-ASCII source names', () => {
  const all = ['web', 'web', 'DB_1.example', '日本'].map((name, id) => ({ id: `10${id}`, name }))
  const names = all.map((vm) => importedName(vm, all))
  expect(names).toEqual(['web-100', 'web-101', 'db-1-example', 'vm-103'])
  expect(names.map((name) => findListedVm(all, name))).toEqual(all)
  expect(() => findListedVm(all, 'web')).toThrow('several VMs')
})

const proxmox = (...lines: string[]): SourceVm => readProxmoxVm(lines.join('\n'))

function libvirt(os: string, ...devices: string[]): SourceVm {
  const xml = `<domain><vcpu>1</vcpu><memory>1024</memory><os>${os}</os><devices>${devices.join('')}</devices></domain>`
  return { ...readLibvirtVm(xml), startsAtBoot: false }
}

function diskXml(bus: string, more = ''): string {
  return `<disk><source file='/a'/><target dev='sda' bus='${bus}'/>${more}</disk>`
}

const SECTORS_4K = "<blockio logical_block_size='4096'/>"
const CONTROLLERS = `<controller type='scsi' index='0' model='virtio-scsi'/>
  <controller type='scsi' index='1' model='vmpvscsi'/>`

const WINDOWS_4K = proxmox(
  'ostype: win10',
  'bios: ovmf',
  'scsi0: a:b',
  'args: -global scsi-hd.logical_block_size=4k',
)

it.each<[string, SourceVm, string, number?]>([
  ['Windows on pvscsi', proxmox('ostype: win10', 'scsihw: pvscsi', 'scsi0: a:b'), 'SATA'],
  ['an unknown guest on lsi', proxmox('scsi0: a:b'), 'SATA'],
  ['Linux on lsi', proxmox('ostype: l26', 'scsi0: a:b'), 'SCSI'],
  ['a read-only disk', proxmox('scsi0: a:b,ro=1'), 'SCSI'],
  ['virtio-scsi', libvirt('', CONTROLLERS, diskXml('scsi')), 'SCSI'],
  [
    'a second controller',
    libvirt('', CONTROLLERS, diskXml('scsi', "<address controller='1'/>")),
    'SATA',
  ],
  ['<blockio>', libvirt('', diskXml('virtio', SECTORS_4K)), 'VIRTIO', 4096],
  ['-global', WINDOWS_4K, 'SCSI', 4096],
  [
    '-set',
    proxmox('virtio1: a:b', 'args: -set device.virtio1.logical_block_size=4096'),
    'VIRTIO',
    4096,
  ],
])(
  'chooses the expected disk bus and sector size for an imported VM (case: %s)',
  (_, vm, bus, sectorSizeBytes) => {
    const { disks } = convert(vm).spec as { disks: Record<string, unknown>[] }
    expect([disks[0]!.bus, disks[0]!.sectorSizeBytes]).toEqual([`DISK_BUS_${bus}`, sectorSizeBytes])
  },
)

function bootOf(vm: SourceVm, flags: Partial<ImportFlags> = {}): ReturnType<typeof checkBoot> {
  return checkBoot(vm, { ...NO_FLAGS, ...flags }, { kind: flags.firmware ?? vm.firmware })
}

it.each<[string, SourceVm, Partial<ImportFlags>?]>([
  ['no disk or CD', proxmox('ide2: none,media=cdrom')],
  ['device hostpci0', proxmox('boot: order=hostpci0', 'hostpci0: 04:00')],
  [
    'device usb0',
    proxmox('boot: order=ide2;usb0', 'usb0: host=1-2', 'cdrom: a:c', 'sata0: a:b'),
    { bootDisk: 'sata0' },
  ],
  ['the network', proxmox('boot: order=net0', 'net0: virtio', 'sata0: a:b'), { bootDisk: 'sata0' }],
  ['the network', proxmox('boot: n', 'sata0: a:b')],
  ['the network', libvirt("<boot dev='network'/>", diskXml('sata'))],
  ['a kernel', proxmox('args: -kernel /vmlinuz', 'sata0: a:b')],
  [
    'a kernel',
    libvirt("<kernel>/vmlinuz</kernel><boot dev='hd'/>", diskXml('sata')),
    { bootDisk: 'sda' },
  ],
  ['<hostdev>', libvirt('', "<hostdev><boot order='1'/></hostdev>", diskXml('sata'))],
  ['the BIOS cannot read', libvirt('', diskXml('virtio', SECTORS_4K)), { firmware: 'uefi' }],
  ['AHCI', proxmox('ostype: wxp', 'ide0: a:b'), { diskBus: 'sata' }],
  ['cannot be a SATA disk', WINDOWS_4K, { diskBus: 'scsi' }],
])(
  'the boot check reports that an imported VM cannot boot, with the cause "%s" (case %#)',
  (cause, vm, remedy) => {
    expect(bootOf(vm).cannotBoot).toEqual([expect.stringContaining(cause)])
    if (remedy) expect(bootOf(vm, remedy).cannotBoot).toEqual([])
  },
)

it('the boot check treats a skipped boot disk as fatal, but a skipped data disk only as a risk', () => {
  const vm = proxmox(
    'boot: order=virtio1;hostpci0',
    'hostpci0: 04:00',
    'virtio0: a:b',
    'virtio1: a:c',
  )

  expect(bootOf(vm)).toEqual({ cannotBoot: [], bootRisks: [] })
  expect(bootOf(vm, { skipDisk: ['virtio1'] }).cannotBoot.join()).toContain('boots from virtio1')
  expect(bootOf(vm, { skipDisk: ['virtio0'] })).toEqual({
    cannotBoot: [],
    bootRisks: [expect.stringContaining('virtio0 is skipped')],
  })
})

it.each<[string, SourceVm, Partial<ImportFlags>?]>([
  ['network boot first', proxmox('boot: order=net0;sata0', 'net0: virtio', 'sata0: a:b')],
  ['Safe Mode', proxmox('ostype: win10', 'ide0: a:b')],
  ['virtio_scsi in the initramfs', proxmox('ostype: l26', 'scsi0: a:b')],
  ['a boot loader for uefi', proxmox('sata0: a:b'), { firmware: 'uefi' }],
])(
  'the boot check warns that an imported VM might not boot, and mentions "%s"',
  (risk, vm, flags) => {
    expect(bootOf(vm, flags)).toEqual({
      cannotBoot: [],
      bootRisks: [expect.stringContaining(risk)],
    })
  },
)
