import type { Subnet } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createPopulatedWorld, vmSpec } from '../../../testing/index.ts'
import { completeVmSpec } from '../vm/spec-defaults.ts'
import { buildCloudInitSeed } from './seed.ts'

const subnet = (cidr: string, gateway: string, dhcp?: Subnet['dhcp']): Subnet => ({
  cidr,
  gateway,
  excludedRanges: [],
  ...(dhcp && { dhcp }),
})

const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA "me"'
const ASKS = { leaseSeconds: 0, dnsServers: [], searchDomains: [], ntpServers: [], routes: [] }

it("builds a VM's cloud-init seed with its hostname, its SSH keys, and DHCP or static addresses for each interface", () => {
  const world = createPopulatedWorld()

  const network = (name: string, ...subnets: Subnet[]) => {
    const spec = {
      kind: 'Geneve' as const,
      vni: 0,
      vlanId: 0,
      physicalNetwork: '',
      bridgeMappings: [],
      subnets,
      mtuBytes: 0,
      allowSpoofing: false,
      isolatePorts: false,
      sharedWithChildren: false,
    }

    world.run('CreateNetwork', name, { name, labels: {}, spec })
  }

  network('asks', subnet('10.1.0.0/24', '10.1.0.1', ASKS))
  network('fixed', subnet('10.2.0.0/24', '10.2.0.1'), subnet('fd02::/64', ''))

  const plug = (name: string, to: string) => ({
    name,
    network: to,
    macAddress: '',
    ipAddresses: [],
  })

  const spec = vmSpec({
    runPolicy: 'Halted',
    interfaces: [plug('eth0', 'asks'), plug('storage-of-the-lab', 'fixed'), plug('eth2', 'wire')],
    cloudInit: { sshKeys: [KEY], userData: '' },
  })

  world.run('CreateVirtualMachine', 'web', { name: 'web', labels: {}, spec, volumeUids: [] })

  const vm = world.state.virtualMachines.get('web')!
  const seed = buildCloudInitSeed(world.state, vm)!
  expect(JSON.parse(seed['meta-data']!)).toEqual({
    'instance-id': vm.meta.uid,
    'local-hostname': 'web',
    'public-keys': [KEY],
  })
  expect(seed['user-data']).toBe('#cloud-config\n{}\n')

  const [asks, fixed, wire] = vm.status.interfaces.map(({ macAddress }) => ({
    match: { macaddress: macAddress },
  }))

  expect(JSON.parse(seed['network-config']!)).toEqual({
    version: 2,
    ethernets: {
      eth0: { ...asks, 'set-name': 'eth0', mtu: 1442, dhcp4: true, dhcp6: false },
      net1: {
        ...fixed,
        'set-name': 'net1',
        mtu: 1442,
        dhcp4: false,
        dhcp6: false,
        addresses: ['10.2.0.2/24', 'fd02::1/64'],
        gateway4: '10.2.0.1',
      },
      eth2: { ...wire, 'set-name': 'eth2', dhcp4: true },
    },
  })
  expect(buildCloudInitSeed(world.state, vm)).toEqual(seed)
  expect(buildCloudInitSeed(world.state, { ...vm, spec: vmSpec() })).toBeUndefined()
})

it('refuses to create a VM if the total cloud-init data of the VMs on its node would exceed the size limit', () => {
  const world = createPopulatedWorld()

  const create = (name: string, userData: string) => {
    const compute = { ...vmSpec().compute, memoryBytes: 2 ** 20 }
    const rules = { ...vmSpec().rules, nodes: ['n0'] }
    const spec = vmSpec({ compute, rules, cloudInit: { sshKeys: [], userData } })
    world.run('CreateVirtualMachine', name, { name, labels: {}, spec, volumeUids: [] })
  }

  for (const name of 'abcdefgh') create(name, 'x'.repeat(2 ** 18))
  expect(() => create('one', 'x')).toThrow(
    '1 B of user data and SSH keys, which takes its node above',
  )
  create('none', '')
})

it.each([{}, { installGuestAgent: false }, { installGuestAgent: true }])(
  'puts vendor data in the seed only if installGuestAgent is true, and keeps that setting when an update omits it: %j',
  (setting) => {
    const { run, state } = createPopulatedWorld()
    const specWith = (more: object) =>
      vmSpec({ runPolicy: 'Halted', cloudInit: { sshKeys: [], userData: '', ...more } })

    run('CreateVirtualMachine', 'web', {
      name: 'web',
      labels: {},
      spec: specWith(setting),
      volumeUids: [],
    })
    run('UpdateVirtualMachine', 'web', {
      name: 'web',
      spec: completeVmSpec(state, 'web', specWith({})),
      setLabels: {},
      removeLabels: [],
      expectedResourceVersion: 0,
    })

    const vm = state.virtualMachines.get('web')!
    expect(vm.spec.cloudInit).toEqual(specWith(setting).cloudInit)
    expect('vendor-data' in buildCloudInitSeed(state, vm)!).toBe(setting.installGuestAgent === true)
  },
)
