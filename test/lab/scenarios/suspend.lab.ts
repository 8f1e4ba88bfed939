/** Suspending I/O for a snapshot, while requests are in flight on a real DRBD 8.4 device. */
import { expect, it } from 'vitest'
import {
  isHealthy,
  reconcileUntil,
  setDesiredConfig,
  stateOf,
} from '../../../agent/src/storage/drbd/conformance/harness.ts'
import { newVolume } from '../../../agent/src/storage/drbd/conformance/index.ts'
import { createLabHarness } from '../drbd/harness.ts'
import { startLab } from '../index.ts'

it('a read and a write that are in flight when DRBD suspends I/O both complete, and the replicas end up identical', async () => {
  await using started = new AsyncDisposableStack()
  const lab = started.use(await startLab({ name: 'suspend', hosts: 2 }))
  const h = await createLabHarness(lab)
  started.defer(h.close)

  const pair = { h, wanted: await newVolume(h) }
  const primary = lab.host('n1')
  const { disk, uid } = pair.wanted[0]

  // Suspending this mapping keeps requests in flight.
  await primary.ok(`dmsetup create slow --table "0 $(blockdev --getsz ${disk}) linear ${disk} 0"`)
  setDesiredConfig(pair, 0, { disk: '/dev/mapper/slow' }, { primary: true, options: {} })
  setDesiredConfig(pair, 1, {}, { options: {} })
  await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

  const { kernelDevice } = stateOf(pair, 0)
  const write = `dd if=/dev/urandom of=${kernelDevice} bs=4k count=1 oflag=direct`
  const read = `dd if=${kernelDevice} of=/dev/null bs=4k skip=9 count=1 iflag=direct`
  const state = 'drbdsetup events2 --now --statistics data'

  for (const request of [read, write]) {
    await primary.ok(write)
    await primary.ok('dmsetup suspend slow')

    const completed = primary.ok(request)
    await primary.waitFor(`${state} | grep 'upper-pending:[1-9]'`)

    const suspending = h.hosts[0].driver.suspend([uid], 120_000)
    await primary.waitFor(`${state} | grep suspended:user`)
    await primary.ok('dmsetup resume slow')
    expect(await (await suspending).resume()).toBe(true)
    await completed
    await primary.ok(write)
    await reconcileUntil(pair, 'healthy', () => isHealthy(pair))

    const [first, second] = await Promise.all(
      pair.wanted.map((one) =>
        lab.host(one.node).ok(`dd if=${one.disk} bs=1M count=1 iflag=direct status=none | md5sum`),
      ),
    )

    expect(second).toBe(first)
  }
})
