/** Copies of a running guest's DRBD disk, which is on thin LVM on n1 and on ZFS on n2. */
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { installTools } from '../../suites/packages.ts'
import type { LabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { createCounterVolume, startVmCluster, untilCounting, VM_NODES } from './counter.ts'
import { isEqual } from './replicas.ts'

/** The guest's count, and the checksum of everything after the sector that holds it. */
interface Content {
  readonly count: number
  readonly sum: string
}

const started = new AsyncDisposableStack()
let lab: Lab
let cluster: LabCluster
let host: LabHost
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '10m'))

async function contentOf(node: LabHost, device: string): Promise<Content> {
  const text = await node.ok(`set -e
    dd if=${device} of=/tmp/disk bs=1M count=16 iflag=direct status=none
    od -An -tu4 -j512 -N4 /tmp/disk
    tail -c +1025 /tmp/disk | md5sum`)

  const [count, sum] = text.trim().split(/\s+/)
  return { count: Number(count), sum: sum! }
}

/** Reads both replicas of an idle volume below DRBD. They must be equal. */
async function readReplicas(volume: string): Promise<Content> {
  await cluster.untilVolume(volume, isEqual)
  const device = `$(drbdadm sh-ll-dev ${volume})`
  const [first, second] = await Promise.all(lab.hosts.map((node) => contentOf(node, device)))
  expect(second).toEqual(first)
  return first!
}

/** Writes new data to the running guest's disk, with holes between the parts. */
async function overwrite(): Promise<Content> {
  const device = '/run/keelson/volumes/root'
  await host.ok(`set -e; for mib in 1 7 15; do
    dd if=/dev/urandom of=${device} bs=1M seek=$mib count=1 iflag=fullblock oflag=direct conv=fsync
  done`)

  return contentOf(host, device)
}

/** The copy must be from the time of the call, and the guest must go on writing. */
async function expectCurrent(copy: () => Promise<Content>): Promise<Content> {
  await untilCounting(host)
  await cluster.untilVolume('root', isEqual)

  const before = await overwrite()
  const content = await copy()
  const after = await untilCounting(host)
  expect(content.sum).toBe(before.sum)
  expect(content.count).toBeGreaterThanOrEqual(before.count)
  expect(content.count).toBeLessThan(after.count)
  expect(after.surprises).toBe(0)
  return content
}

async function exported(volume: string): Promise<Content> {
  const file = join(lab.directory, volume)
  await ask(`volume export ${volume} --output-file ${file}.qcow2 --force`)
  execFileSync('qemu-img', ['convert', '-f', 'qcow2', '-O', 'raw', `${file}.qcow2`, `${file}.raw`])
  const disk = readFileSync(`${file}.raw`)
  return { count: disk.readUInt32LE(512), sum: hash('md5', disk.subarray(1024)) }
}

beforeAll(async () => {
  installTools(['agent/src/storage/images'])
  lab = started.use(await startLab({ ...VM_NODES, hosts: 2, name: 'drbd-vm-snapshots' }))
  cluster = started.use(await startVmCluster(lab))
  await createCounterVolume(cluster, { n2: 'ZFS_THIN' })
  await ask('vm create web --cpu 1 --memory 16MiB --volume root')
  host = lab.host((await untilPhase(ask, 'web', 'RUNNING')).node)
  await cluster.untilVolume('root', isEqual)
})
afterAll(() => started.disposeAsync())

it('takes snapshots under constant reads, and leaves no reader hanging', async () => {
  const read = 'dd if=/run/keelson/volumes/root of=/dev/null bs=4M iflag=direct status=none'
  const readers = host.ok(`until [ -e /run/done ]; do ${read} || exit; done`)
  for (const name of ['first', 'second']) {
    await cluster.untilVolume('root', isEqual)
    await ask(`snapshot create ${name} --volume root`)
  }

  await host.ok('touch /run/done')
  await readers
  expect(await untilCounting(host)).toMatchObject({ surprises: 0 })
})

it('clones the running VM', async () => {
  await expectCurrent(async () => {
    await ask('vm clone web --name twin')
    return readReplicas('twin-root')
  })
})

it('exports the replicated disk of a running VM', async () => {
  await expectCurrent(() => exported('root'))
})

it.each(['n1', 'n2'])(
  "creates an image of the VM's disk, and exports a copy from %s",
  async (node) => {
    await expectCurrent(async () => {
      await ask(`image create base-${node} --from-volume root`)
      await ask(`volume create on-${node} --image base-${node} --size 16MiB --node ${node}`)
      return exported(`on-${node}`)
    })
  },
)

it('rolls both replicas back to a VM snapshot, and boots from it', async () => {
  const saved = await expectCurrent(async () => {
    await ask('vm snapshot create web saved')
    await overwrite()
    await ask('vm clone --snapshot saved --name old')
    return readReplicas('old-root')
  })

  await ask('vm stop web')
  await ask('vm rollback web saved')
  expect(await readReplicas('root')).toEqual(saved)
  await ask('vm start web')
  host = lab.host((await untilPhase(ask, 'web', 'RUNNING')).node)
  expect(await untilCounting(host)).toMatchObject({ bootCount: saved.count, surprises: 0 })
})

it('releases a disk that is removed from the running VM', async () => {
  await ask('volume create extra --size 16MiB --class patient')
  await ask('vm update web --volume extra,bus=scsi')
  await host.waitFor('virsh domblklist $(virsh list --name) | grep extra')
  await ask('vm update web --detach extra')
  await host.waitFor('drbdadm role extra | grep ^Secondary')
  expect(await untilCounting(host)).toMatchObject({ surprises: 0 })
})
