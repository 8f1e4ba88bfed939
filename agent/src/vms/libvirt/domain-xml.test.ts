import { expect, it } from 'vitest'
import { readVmSpec } from '../spec.ts'
import { renderDomain } from './domain-xml.ts'
import { assignLayout } from './layout.ts'

const uid = '00000000-0000-4000-8000-000000000001'
const vm = {
  name: 'web',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 2 ** 27,
  cpuModel: 'host-model',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  interfaces: [],
  disks: [{ name: 'root', volume: 'root', bus: 'Virtio', isReadOnly: false }],
  stopSeconds: 1,
}

const node = {
  deviceDirectory: '/run/volumes',
  consoleDirectory: '/run/machines',
  virtualization: 'kvm' as const,
  machineTypes: ['pc-q35-7.2'],
  kernelBridges: new Set<string>(),
}

const render = (change: object) => {
  const spec = readVmSpec({ ...vm, ...change })
  const { metadata, xml } = renderDomain(uid, spec, assignLayout(spec, [], node.machineTypes), node)
  return { metadata, os: /<os.*<\/os>/.exec(xml)?.[0], xml }
}

it('renders the firmware for BIOS, UEFI, and UEFI with Secure Boot', () => {
  const type = "<type arch='x86_64' machine='pc-q35-7.2'>hvm</type>"
  const features = (enabled: string) =>
    `<firmware><feature enabled='${enabled}' name='secure-boot'/>` +
    `<feature enabled='${enabled}' name='enrolled-keys'/></firmware>`

  expect(render({}).os).toBe(`<os>${type}</os>`)
  expect(render({ firmware: 'Uefi' }).os).toBe(`<os firmware='efi'>${type}${features('no')}</os>`)
  expect(render({ firmware: 'UefiSecureBoot' }).os).toContain(features('yes'))
  expect(() => render({ firmware: 'Coreboot' })).toThrow('firmware "Coreboot" is invalid')
})

it("attaches the cloud-init seed as a CD-ROM, and keeps the domain definition the same when the seed's content changes", () => {
  const seed = { name: 'cloud-init', volume: `cloud-init.${uid}`, bus: 'Scsi', isReadOnly: true }
  const withSeed = (text: string) =>
    render({ disks: [...vm.disks, { ...seed, files: { 'user-data': text } }] })

  const { metadata, xml } = withSeed('one')
  expect(xml).toContain(`file='/run/volumes/.seeds/cloud-init.${uid}' startupPolicy='requisite'`)
  expect(xml).not.toContain("boot order='2'")
  expect(withSeed('two').metadata).toEqual(metadata)
  expect(() => withSeed(5 as never)).toThrow('disks[1].files')
})

it('pins the emulator threads to the dedicated CPU that no vCPU uses', () => {
  const { xml } = render({ vcpus: 2, cpuIds: [4, 5, 6] })
  expect(xml).toContain("<vcpupin vcpu='1' cpuset='5'/><emulatorpin cpuset='6'/>")
})

it("uses the node's default machine type if its QEMU does not support the VM's stored machine type", () => {
  const stored = { machineType: 'pc-q35-10.0', pciBuses: { 'disk/root': 9 }, diskTargets: {} }
  const layout = assignLayout(readVmSpec(vm), [stored], node.machineTypes)
  expect(layout).toMatchObject({ ...stored, machineType: 'pc-q35-7.2' })
})

it.each([
  [{}, 1, 8],
  [{ hardwareVersion: 2 }, 8, 1],
  [{ hardwareVersion: 2, isWindows: true }, 1, 8],
  [{ hardwareVersion: 2, cpuIds: [4, 5] }, 1, 2],
])(
  'a VM with the settings %o gets a CPU topology of %i sockets with %i cores each',
  (change, sockets, cores) => {
    const { xml } = render({ vcpus: 2, ...change })
    expect(xml).toContain(`sockets='${sockets}' dies='1' cores='${cores}'`)
  },
)

it.each([
  [960, undefined],
  [1000, '42'],
  [4096, '43'],
])(
  'for a VM with %i GiB of memory, the physical address width in the domain XML is %s',
  (gib, bits) => {
    expect(/ bits='(\d+)'/.exec(render({ memoryBytes: gib * 2 ** 30 }).xml)?.[1]).toBe(bits)
  },
)
