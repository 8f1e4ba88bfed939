import type { VirtualMachineSpec } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { commonModel } from '../../../placement/index.ts'
import { createPopulatedWorld, drbdOf, helloOf, newDisk, vmSpec } from '../../../testing/index.ts'
import { admitVmSpec } from './admit.ts'
import { completeVmSpec } from './spec-defaults.ts'

const { compute } = vmSpec()
const root = newDisk('win', 'root', { sizeBytes: 2 ** 30, replicas: 2 })
const sealed = vmSpec({ compute: { ...compute, tpm: true }, disks: [root] })

function begin(capabilities: readonly string[]) {
  const world = createPopulatedWorld()
  for (const node of world.state.nodes.sortedIds()) {
    const hello = helloOf(node, {
      capabilities: ['drbd', ...capabilities],
      replication: drbdOf(node, 9),
    })

    world.run('RecordHello', node, { hello, address: '' })
  }

  const complete = (spec: VirtualMachineSpec) =>
    admitVmSpec('win', completeVmSpec(world.state, 'win', spec))

  const create = (spec: VirtualMachineSpec) =>
    world.run('CreateVirtualMachine', 'win', {
      name: 'win',
      labels: {},
      spec: complete(spec),
      volumeUids: ['uid-1', 'uid-2'],
    })

  return { complete, create, state: world.state }
}

it('creates one firmware volume for a VM with a TPM, replicated like the first disk', () => {
  const { complete, create, state } = begin(['file', 'kvm', 'machine', 'tpm'])
  create(sealed)
  expect(state.volumes.get('win-firmware')?.spec).toMatchObject({ sizeBytes: 2 ** 22, replicas: 2 })

  const { revision } = state
  create(sealed)
  expect(state.revision).toBe(revision)

  // A manifest that omits the firmware disk does not remove it.
  expect(complete(sealed).disks.map(({ bus }) => bus)).toEqual(['Virtio', 'Firmware'])
})

it('adds no firmware disk for a TPM if no node runs VMs with libvirt', () => {
  expect(begin(['file', 'kvm', 'tpm']).complete(sealed).disks).toEqual([root])
})

const HASWELL = ['ssse3', 'sse4_2', 'popcnt', 'avx2', 'bmi1', 'bmi2', 'fma', 'movbe']
const intel = (...flags: string[]) => ({
  labels: {},
  vendor: 'GenuineIntel',
  flags: new Set(flags),
})

it.each([
  ['Broadwell-noTSX', [intel(...HASWELL, 'adx', 'rdseed')]],
  ['Haswell-noTSX', [intel(...HASWELL, 'adx', 'rdseed'), intel(...HASWELL)]],
  [undefined, [intel(...HASWELL), { ...intel(...HASWELL), vendor: 'AuthenticAMD' }]],
  [undefined, []],
])(
  'resolves the CPU model "baseline" to %s, based on the CPU vendors and flags of the nodes',
  (model, nodes) => {
    expect(commonModel(nodes)).toBe(model)
  },
)

it('refuses the CPU model "baseline" if there is no eligible node from which to derive a common model', () => {
  const spec = vmSpec({ compute: { ...compute, cpuModel: 'baseline' } })
  expect(() => begin(['kvm']).complete(spec)).toThrow(
    "no CPU model is common to the VM's 0 eligible",
  )
})
