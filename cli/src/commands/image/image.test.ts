import { Image, ImagePhase, VirtualMachineSpec } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { disksOf } from '../workload-flags/index.ts'
import { disksWithImage, hasImage, imageDiskFlags } from './from-image.ts'
import { imageKind } from './kind.ts'

const GIB = 2n ** 30n
const image = Image.fromPartial({
  meta: { name: 'debian' },
  status: { phase: ImagePhase.IMAGE_PHASE_READY, sizeBytes: 3n * GIB, format: 'qcow2' },
})

const diskFlag = (...values: string[]) =>
  values.reduce((all, value) => imageDiskFlags.disk.parse(value, all), imageDiskFlags.disk.absent)

it.each([
  ['a new root disk if no disk is given', [], 'debian', [['root', 0n, 'debian']]],
  [
    'the first disk',
    ['40GiB,replicas=2', '1GiB'],
    'debian',
    [
      ['root', 40n, 'debian'],
      ['disk1', 1n],
    ],
  ],
  ['the disk with an image= option', ['1GiB,image=a-1,name=log'], undefined, [['log', 1n, 'a-1']]],
])(
  'a VM that is created from an image uses the image as the source of %s',
  (_, values, name, expected) => {
    const disk = diskFlag(...(values as string[]))
    const disks = disksOf(disksWithImage({ disk, image: name }), [])
    const shown = disks.map(({ name: called, source }) => {
      const { spec } = (source as { value: { spec: { sizeBytes: bigint; image?: string } } }).value
      return [called, spec.sizeBytes / GIB, ...(spec.image ? [spec.image] : [])]
    })

    expect(shown).toEqual(expected)
    expect(hasImage(VirtualMachineSpec.fromPartial({ disks }))).toBe(true)
  },
)

it('shows an image with its size and format', () => {
  const cells = imageKind.columns(0).map(({ cell }) => cell(image))
  expect(cells.slice(0, 5)).toEqual(['debian', 'Ready', '3GiB', 'qcow2', '0'])
})
