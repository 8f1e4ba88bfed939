/** A diskless writer on n1 meets a replica that has caught up, and then missed its writes again. */
import { setTimeout as delay } from 'node:timers/promises'
import { expect, type TestContext } from 'vitest'
import { isEqual, isRedundant } from './replicas.ts'
import type { StorageCluster } from './storage-cluster.ts'

/** Longer than the writer takes to connect to a replica, and to resume on it. */
const RESUME_MS = 20_000

/** Creates the volume "far", and leaves it detached. The writer must not continue on n3. */
export async function expectNoWriteToStaleReplica(
  storage: StorageCluster,
  { skip }: TestContext,
): Promise<void> {
  const { cluster, keelson, lab } = storage
  const writer = lab.host('n1')
  const version = await writer.ok('cat /sys/module/drbd/version')
  skip(/^9\.3\.[0-3]\b/.test(version), `DRBD ${version} omits this generation`)

  await keelson('class create remote --replicas 2 --access remote')
  await keelson('volume create far --size 16MiB --class remote --pool fast --node n2 --node n3')
  await cluster.untilVolume('far', isEqual)
  await keelson('volume attach far --node n1')

  const write = (block: number): Promise<string> =>
    writer.ok(`dd if=/dev/urandom of=/run/keelson/volumes/far bs=4K count=1 seek=${block} \\
      oflag=direct`)

  async function cut(node: string, peer: string): Promise<void> {
    lab.cut(node, peer)
    await lab.host(node).waitFor(`drbdsetup status far | grep -q "${peer} connection:Connecting"`)
  }

  await cut('n1', 'n3')
  await write(0)

  // Without the writer, n2 resyncs n3.
  await cut('n2', 'n1')
  await lab.host('n3').waitFor('drbdsetup status far | grep -q " disk:UpToDate"')
  await cut('n2', 'n3')

  // The generation that begins with this write must survive n2's announcement of the former one.
  const resuming = write(1)
  lab.heal('n1', 'n2')
  await resuming

  await cut('n1', 'n2')
  lab.heal('n1', 'n3')
  const writing = write(2)
  expect(await Promise.race([writing, delay(RESUME_MS, 'frozen')])).toBe('frozen')

  lab.heal('n1', 'n2')
  lab.heal('n2', 'n3')
  await writing
  await keelson('volume detach far')
  await cluster.untilVolume('far', isRedundant)
  await storage.expectEqualBytes('far')
}
