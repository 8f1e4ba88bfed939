import { describe, expect, it } from 'vitest'
import { diskFacts } from './disks.ts'
import type { Spec } from './spec.ts'
import type { TalosView } from './view.ts'

const DATA = '0fc63daf-8483-4772-8e79-3d69d8477de4'
const CEPH_BLOCK = 'cafecafe-9b03-4f30-b4c6-b4b80ceff106'

/** A disk with two partitions; `spell` writes the names of fields as a release does. */
function factsOf(spell: (key: string) => string) {
  const partition = (index: string, type: string, label: string): Spec => ({
    type: 'partition',
    parent: 'sdb',
    size: '4096',
    name: '',
    [spell('partition_index')]: index,
    [spell('partition_type')]: type,
    [spell('partition_label')]: label,
    [spell('partition_uuid')]: `id-${index}`,
  })

  const resources: Readonly<Record<string, readonly Spec[]>> = {
    disks: [{ size: '16384', bus_path: '/pci0000:00/0000:00:05.0/virtio2', transport: 'virtio' }],
    volumes: [partition('2', CEPH_BLOCK, 'ceph block'), partition('1', DATA, 'keelson-fast')],
  }

  const view: TalosView = {
    answers: { resources: {} as never, cpus: [], memoryBytes: undefined },
    list: (name) => (resources[name] ?? []).map((spec, at) => ({ id: `sdb${at || ''}`, spec })),
    gap: () => undefined,
  }

  return diskFacts(view).disks[0]
}

describe('the disk partitions of a Talos node', () => {
  it.each([
    ['of Talos 1.8 and later', (key: string) => key],
    [
      'of Talos 1.7',
      (key: string) =>
        key === 'partition_uuid'
          ? 'partitionUUID'
          : key.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
    ],
  ])('are read using the field names %s', (_, spell) => {
    expect(factsOf(spell)).toMatchObject({
      uid: 'label:fast',
      usage: 'CEPH',
      partitions: [
        { number: 1, type: DATA, uuid: 'id-1', label: 'keelson-fast' },
        { number: 2, type: CEPH_BLOCK, uuid: 'id-2', label: 'ceph block' },
      ],
    })
  })
})
