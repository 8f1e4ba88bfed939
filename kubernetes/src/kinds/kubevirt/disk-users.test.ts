import { Volume } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { expect, it, vi } from 'vitest'
import type { ObjectKind } from '../../api-server/index.ts'
import { findHeldDisks, requestDualAttach } from './disk-users.ts'
import type { KubeVirtVmi } from './objects.ts'

function instance(phase: string, device: object = {}, name = 'web'): KubeVirtVmi {
  const volumes = [{ name: 'root', persistentVolumeClaim: { claimName: 'data' } }]
  const domain = { devices: { disks: [{ name: 'root', ...device }] } }
  return { metadata: { name, namespace: 'shop' }, spec: { domain, volumes }, status: { phase } }
}

function migration(phase: string, vmiName = 'web'): object {
  return { spec: { vmiName }, status: { phase } }
}

/** A kind without a list is not installed. */
function reasonWith(
  lists: Readonly<Record<string, readonly object[]>>,
  patch = vi.fn(),
): Promise<string | undefined> {
  const api = {
    patch,
    get: async () => ({ spec: { claimRef: { namespace: 'shop', name: 'data' } } }) as never,
    async list({ kind }: ObjectKind) {
      if (!lists[kind]) throw new KeelsonError('NOT_FOUND', kind)
      return lists[kind] as never
    },
  }

  return requestDualAttach(api as never, Volume.fromPartial({ meta: { name: 'pvc-1' } }))
}

const running = instance('Running')

it.each([
  ['a migration', true, [running], [migration('Scheduling')]],
  ['a CD-ROM', true, [instance('Running', { cdrom: {} })], []],
  ['a shareable disk', true, [instance('Running', { shareable: true })], []],
  ['a restart', false, [instance('Scheduling')], []],
  [
    "a restart during the old guest's migration",
    false,
    [instance('Scheduling')],
    [migration('Running')],
  ],
  ['a finished migration', false, [running], [migration('Succeeded')]],
  ["another VM's migration", false, [running], [migration('Running', 'db')]],
  ['a second VM', false, [running, instance('Scheduling', {}, 'db')], [migration('Running')]],
])(
  'a VM disk may attach to a second node only for a live migration or if it can be shared (case: %s, allowed: %s)',
  async (_, isAllowed, instances, migrations) => {
    const lists = { VirtualMachineInstance: instances, VirtualMachineInstanceMigration: migrations }
    expect((await reasonWith(lists)) === undefined).toBe(isAllowed)
  },
)

it("a migrating VM's disk may attach to a second node only after the dual-attach finalizer is set on the VMI", async () => {
  const lists = {
    VirtualMachineInstance: [running],
    VirtualMachineInstanceMigration: [migration('Scheduling')],
  }

  const patch = vi.fn().mockRejectedValue(new KeelsonError('ABORTED', 'changed'))
  await expect(reasonWith(lists, patch)).rejects.toThrow('changed')
  expect(patch.mock.lastCall?.[2].metadata.finalizers).toEqual(['keelson.io/dual-attach'])
})

it("refuses to attach a VM's disk to a second node even while the VM has no VMI, but allows it for a PVC that no VM uses", async () => {
  const vm = { metadata: running.metadata, spec: { template: running } }
  expect(await reasonWith({ VirtualMachine: [vm] })).toBe('VM shop/web is not migrating')
  expect(await reasonWith({})).toBeUndefined()
})

it('withholds a disk from a VM until the VM that used the disk before has released it', () => {
  const guest = { name: 'db', namespace: 'shop', disks: [{ name: 'moved', claim: 'data' }] }
  const held = (other: KubeVirtVmi) =>
    findHeldDisks(guest, undefined, new Map([['', other]]), () => undefined)

  const volumeStatus = [{ name: 'root', persistentVolumeClaimInfo: { claimName: 'data' } }]
  expect(held(running)[0]?.message).toMatch('disk "moved" is still in use by web')
  expect(held({ ...running, spec: {}, status: { volumeStatus } })).toHaveLength(1)
  expect(held(instance('Succeeded'))).toEqual([])
  expect(held(instance('Running', {}, 'db'))).toEqual([])
  expect(held({ ...running, metadata: { name: 'web', namespace: 'other' } })).toEqual([])
})

it('does not hotplug a disk that is still attached to a node, even though no VMI lists the disk', () => {
  const guest = { name: 'web', namespace: 'shop', disks: [{ name: 'moved', claim: 'data' }] }
  const held = (own: KubeVirtVmi, node?: string) =>
    findHeldDisks(guest, undefined, new Map([['shop/web', own]]), () => node)

  expect(held({ ...running, spec: {} }, 'n1')[0]?.message).toMatch('is still in use on n1')
  expect(held({ ...running, spec: {} })).toEqual([])
  expect(held(running, 'n1')).toEqual([])
})

it.each([
  ['a waiting pod', false, {}, 'Pending', false],
  ['a finished pod', true, {}, 'Succeeded', false],
  ['a reader', true, {}, 'Pending', true],
  ["the migration's target", true, { 'kubevirt.io': 'virt-launcher' }, 'Pending', false],
])(
  'a migration may attach a disk to a second node only if no unrelated pod would write to it (case: %s, allowed: %s)',
  async (_, isAllowed, labels, phase, readOnly) => {
    const spec = { volumes: [{ persistentVolumeClaim: { claimName: 'data', readOnly } }] }

    const reason = await reasonWith({
      Pod: [{ metadata: { name: 'rival', labels }, spec, status: { phase } }],
      VirtualMachineInstance: [running],
      VirtualMachineInstanceMigration: [migration('Scheduling')],
    })

    expect(reason).toBe(isAllowed ? undefined : 'pod shop/rival would write to it too')
  },
)
