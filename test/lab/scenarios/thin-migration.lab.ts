/** A live move of a 256 MiB disk with 8 MiB of data stays thin on LVM, ZFS and DRBD. */
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest'
import { killingVirsh } from '../../machines/storage-migration.ts'
import type { LabCluster } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'
import { startVmCluster, VM_NODES } from './counter.ts'
import { PATIENT } from './storage-cluster.ts'
import { createDisk, createPool, DEVICES, patientAsker, startVm, usedMibOf } from './thin-disks.ts'

const VOLUME = `${DEVICES}/data`
const TRIGGER = '/run/virsh-fault'
const itWithDrbd9 = it.runIf(process.env.LAB_DRBD9_KO)
const started = new AsyncDisposableStack()
let cluster: LabCluster
let ask: ReturnType<typeof patientAsker>
let n1: LabHost
let domain: string
let checksum: string

/** The zeros go to holes of a file, because an emulated CPU hashes slowly. */
async function checksumOf(host: LabHost): Promise<string> {
  await host.waitFor(`test -e ${VOLUME}`)
  return host.ok(`
    set -e -o pipefail
    dd if=${VOLUME} of=/tmp/disk bs=1M iflag=direct conv=sparse status=none
    tar --create --sparse --mtime=@0 -C /tmp disk | md5sum
    rm /tmp/disk`)
}

async function zfsUsedMibOf(host: LabHost): Promise<number> {
  return Number(await host.ok('zpool sync && zpool list -Hp -o allocated')) / 2 ** 20
}

async function expectThin({ annotate }: TestContext, usedMib: number): Promise<void> {
  await annotate(`${usedMib.toFixed(1)} MiB allocated`)
  expect(usedMib).toBeGreaterThan(4)
  expect(usedMib).toBeLessThan(24)
}

/** Waits until QEMU has copied the first two pieces of data, at 0 and 32 MiB. */
async function untilPiecesCopied(): Promise<void> {
  await expect
    .poll(
      async () => {
        const job = await n1.ok(`virsh blockjob ${domain} sda --raw`)
        return Number(/cur=(\d+)/.exec(job)?.[1] ?? 0)
      },
      { interval: 10_000 },
    )
    .toBeGreaterThan(40 * 2 ** 20)
}

/** Issues a request on the disk, as its guest would. qemu-io needs one without an I/O thread. */
async function runGuestIo(command: string): Promise<void> {
  const line = `qemu-io -d scsi0-0-0-0 "${command}"`
  await n1.ok(`virsh qemu-monitor-command ${domain} --hmp '${line}'`)
}

beforeAll(async () => {
  const lab = started.use(await startLab({ ...VM_NODES, hosts: 1, name: 'thin-migration' }))
  const install = 'cat >/usr/sbin/virsh && chmod +x /usr/sbin/virsh'
  await lab.host('n1').ok(install, { input: killingVirsh(TRIGGER) })
  cluster = started.use(await startVmCluster(lab, ['node.offline-after=5m']))
  ask = patientAsker(cluster)
  n1 = lab.host('n1')

  await createPool(cluster, n1, 'd1')
  await createDisk(cluster, 'data', 256, 8)
  await createDisk(cluster, 'small', 8, 1)
  checksum = await checksumOf(n1)
  domain = await startVm(cluster, ['data,bus=scsi', 'small'])
  await createPool(cluster, n1, 'd2')
})
afterAll(() => started.disposeAsync())

it('a disk that is live-migrated to ZFS stays thinly provisioned', async (test) => {
  await createPool(cluster, n1, 'd3', 'ZFS_THIN')
  await ask('volume migrate data --pool d3')

  await expectThin(test, await zfsUsedMibOf(n1))
  expect(await checksumOf(n1)).toBe(checksum)
})

itWithDrbd9(
  'stays thin on LVM below DRBD, and erases what the guest zeroes or discards',
  async (test) => {
    await ask(`class create drbd --replicas 1 --always-replicated --pool d2 ${PATIENT}`)
    const { operation } = await ask('volume migrate data --class drbd --bandwidth 1MiB --no-wait')
    await untilPiecesCopied()

    // Holds the job, so that it cannot end before the disk's new content is known.
    await n1.ok(`virsh blockjob ${domain} sda --bandwidth=1024 --bytes`)
    await runGuestIo('write -z 4k 512k')
    await runGuestIo('discard 32M 1M')

    const original = checksum
    checksum = await checksumOf(n1)
    expect(checksum).not.toBe(original)

    await n1.ok(`virsh blockjob ${domain} sda --bandwidth=0`)

    const watched = await cluster.run('operation', 'watch', operation, '--timeout', '20m')
    expect(watched.code, watched.stderr).toBe(0)
    await expectThin(test, await usedMibOf(n1, 'd2'))
    expect(await checksumOf(n1)).toBe(checksum)
    expect(await n1.ok(`realpath ${VOLUME}`)).toContain('/dev/drbd')
  },
)

it('returns the running VM to its old disk if the switchover to the new disk fails, also under AppArmor', async () => {
  const id = await n1.ok(`virsh domid ${domain}`)
  await n1.ok(`echo refuse --pivot >${TRIGGER}`)

  await expect(ask('volume migrate small --pool d2')).rejects.toThrow(/refused.*stays on n1\/d1/)

  await n1.waitFor(`virsh domstate ${domain} | grep running`)
  expect(await n1.ok(`virsh domid ${domain}`)).toBe(id)
  expect(await n1.ok(`virsh domblklist ${domain}`)).toContain(`${DEVICES}/small`)
})

itWithDrbd9('stays thin on ZFS below DRBD', async (test) => {
  await ask('class create drbd-zfs --replicas 1 --always-replicated --pool d3')
  await ask('volume migrate data --class drbd-zfs')

  await expectThin(test, await zfsUsedMibOf(n1))
  expect(await checksumOf(n1)).toBe(checksum)
})
