import { execFileSync } from 'node:child_process'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { systemClock } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { type TempTree, tempTree } from '../test-trees.ts'
import { createDeviceProbe, type ProbeRequest } from './device-probe.ts'

const SIZE = 8 * 2 ** 20

function request(kernelName: string, generation = '1'): ProbeRequest {
  return { kernelName, deviceNumber: '8:0', sizeBytes: SIZE, generation, partitions: [] }
}

function probeOf(tree: TempTree, clock = systemClock, requireBlockDevice = false) {
  const hostPath = (path: string) => join(tree.root, path)
  // Only the fake clock may run out: real reads are slow on a busy machine.
  const patienceMs = clock === systemClock ? 300_000 : 700
  return createDeviceProbe({ clock, hostPath, requireBlockDevice, patienceMs })
}

/** A node whose opening hangs until something writes to it, as a dying disk's does. */
function hangingDevice(tree: TempTree, name: string): () => Promise<void> {
  tree.write('/dev/.keep', '')
  const path = join(tree.root, 'dev', name)
  execFileSync('mkfifo', [path])

  // It waits for the reader, which on a busy machine may not have come yet.
  return async () => (await open(path, 'w')).close()
}

it("the device probe returns a disk's cached signatures until the caller passes a new cache generation", async () => {
  using tree = tempTree()
  tree.device('sda', SIZE)

  const probe = probeOf(tree)
  expect(await probe.examine(request('sda'))).toMatchObject({ content: { blank: true } })
  tree.device('sda', SIZE, [[0, Buffer.from('XFSB')]])
  expect(await probe.examine(request('sda'))).toMatchObject({ content: { blank: true } })
  expect(await probe.examine(request('sda', '2'))).toMatchObject({
    content: { blank: false, signatures: ['xfs'] },
  })
})

it.each<[string, (tree: TempTree) => void, string]>([
  ['no device file', () => {}, '/dev/sda does not exist'],
  [
    'a device file shorter than the disk',
    (tree) => tree.device('sda', 4096),
    'it ends at byte 4096, before its size',
  ],
])(
  'the device probe reports why a disk is unreadable, and reads it again on the next request: %s',
  async (_, prepare, reason) => {
    using tree = tempTree()
    prepare(tree)

    const probe = probeOf(tree)
    expect(await probe.examine(request('sda'))).toEqual({
      problem: expect.stringContaining(reason),
    })
    tree.device('sda', SIZE)
    expect(await probe.examine(request('sda'))).toHaveProperty('content')
  },
)

it('the device probe refuses a device file that is not the expected block device', async () => {
  using tree = tempTree()
  tree.device('sda', SIZE)
  const probe = probeOf(tree, systemClock, true)
  expect(await probe.examine(request('sda'))).toEqual({
    problem: 'reading /dev/sda failed: not a block device',
  })
})

it('the device probe does not read a hung disk a second time, and stops reading any disk while two disks hang', async () => {
  using tree = tempTree()
  const clock = createFakeClock()
  const release = ['sda', 'sdb'].map((name) => hangingDevice(tree, name))
  tree.device('sdc', SIZE)

  const probe = probeOf(tree, clock)
  const first = probe.examine(request('sda'))
  await clock.advance(700)

  const problem = 'reading /dev/sda, begun at 2026-01-01T00:00:00.000Z, has not returned'
  expect(await first).toEqual({ problem })

  const again = probe.examine(request('sda'))
  await clock.advance(60_000)
  expect(await again).toEqual({ problem })

  const second = probe.examine(request('sdb'))
  await clock.advance(700)
  await second
  expect(await probe.examine(request('sdc'))).toEqual({
    problem: 'skipped because reads of sda and sdb hang',
  })
  await Promise.all(release.map((each) => each()))
})

it('the device probe still uses the result of a read that returns after the timeout', async () => {
  using tree = tempTree()
  const clock = createFakeClock()
  const release = hangingDevice(tree, 'sda')
  const probe = probeOf(tree, clock)
  const first = probe.examine(request('sda'))
  await clock.advance(700)
  expect(await first).toHaveProperty('problem')
  await release()

  // The fifo has no content, so the late answer is an error, which is an answer all the same.
  await expect
    .poll(async () => {
      const next = probe.examine(request('sda'))
      await clock.advance(0)
      return next
    })
    .toEqual({ problem: expect.stringContaining('reading /dev/sda failed') })
})
