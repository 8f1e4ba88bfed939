/** Exports from each kind of pool hold exactly the volume's data, also below DRBD. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { askerOf } from '../../machines/life.ts'
import { temporaryDirectory } from '../../programs/index.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'

const started = new AsyncDisposableStack()
let cluster: LabCluster
let n1: LabHost
let directory: string
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))

beforeAll(async () => {
  directory = started.use(await temporaryDirectory()).path
  const lab = started.use(await startLab({ name: 'export', image: 'tools', hosts: 1 }))
  n1 = lab.host('n1')
  cluster = started.use(await startLabCluster(lab))
  await ask(`pool create lvm --node n1 --kind LVM_THIN --path main/thin --disks ${n1.disk('d1')}`)
  await ask(`pool create zfs --node n1 --kind ZFS_THIN --path tank --disks ${n1.disk('d2')}`)
  await ask('class create drbd --replicas 1 --always-replicated')
})
afterAll(() => started.disposeAsync())

it.each([
  ['lvm', '--pool lvm --replicas 1'],
  ['drbd-zfs', '--pool zfs --class drbd'],
])('exports a volume on %s', async (name, flags) => {
  await ask(`volume create ${name} --size 16MiB ${flags}`)
  if (flags.includes('drbd')) await ask(`volume attach ${name} --node n1`)
  const device = `/run/keelson/volumes/${name}`
  for (const mib of [0, 15])
    await n1.ok(`dd if=/dev/urandom of=${device} bs=1M seek=${mib} count=1 conv=fsync`)
  const file = join(directory, name)
  await ask(`volume export ${name} --to ${file}`)
  execFileSync('qemu-img', ['convert', '-f', 'qcow2', file, `${file}.raw`])
  const [sum] = String(execFileSync('md5sum', [`${file}.raw`])).split(' ')
  expect(await n1.ok(`md5sum ${device}`)).toContain(sum)
  await expect.poll(() => n1.ok('zfs list -H -t snapshot -o name')).toBe('')
})
