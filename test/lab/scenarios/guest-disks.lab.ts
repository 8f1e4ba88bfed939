/** A node with Debian's udev rules leaves the LVM and RAID inside volumes to their guests. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { askerOf } from '../../machines/life.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'

const POOLS = ['file', 'lvm', 'zfs']
const CONTENTS = ['pv', 'raid']
const VOLUMES = POOLS.flatMap((pool) => CONTENTS.map((content) => `${pool}-${content}`))

/** Images of a guest's disks in /tmp. Its volume group has the name of the node's. */
const MAKE_IMAGES = `
  set -e; cd /tmp; modprobe -a loop raid1
  truncate -s 16M pv raid
  device=$(losetup --find --show pv)
  vgcreate -q main $device && lvcreate -q -l 1 -n guest -Zn main && vgchange -q -an main
  device=$(losetup --find --show raid)
  mdadm --create /dev/md9 --run --force --level 1 --raid-devices 1 $device
  udevadm settle && mdadm --stop /dev/md9
  udevadm settle && vgchange -q -an && mdadm --stop --scan && losetup --detach-all`

const ACTIVATED = "udevadm settle; ls /dev/mapper /sys/block | grep -E 'guest|^md' || true"

const started = new AsyncDisposableStack()
let cluster: LabCluster
let n1: LabHost
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))

beforeAll(async () => {
  const lab = started.use(await startLab({ name: 'guest-disks', image: 'tools', hosts: 1 }))
  n1 = lab.host('n1')
  await n1.ok(MAKE_IMAGES)
  cluster = started.use(await startLabCluster(lab))
  await ask('pool create file --node n1 --kind FILE_THIN --path /srv/pool')
  await ask(`pool create lvm --node n1 --kind LVM_THIN --path main/thin --disks ${n1.disk('d1')}`)
  await ask(`pool create zfs --node n1 --kind ZFS_THIN --path tank --disks ${n1.disk('d2')}`)

  for (const volume of VOLUMES) {
    const [pool, content] = volume.split('-')
    await ask(`volume create ${volume} --size 16MiB --replicas 1 --pool ${pool}`)
    await n1.ok(`dd if=/tmp/${content} of=/run/keelson/volumes/${volume} bs=1M count=2 conv=fsync`)
  }
})
afterAll(() => started.disposeAsync())

/** The volumes in which udev has found a signature. */
async function probed(): Promise<string[]> {
  const names = await n1.ok(`
    udevadm settle; cd /run/keelson/volumes
    for name in *; do ! udevadm info $(realpath $name) | grep -q ID_FS_TYPE || echo $name; done`)

  return names.split('\n').filter(Boolean)
}

it('does not activate LVM or RAID that guests have created inside volumes', async () => {
  expect(await probed()).toEqual([])
  expect(await n1.ok(ACTIVATED)).toBe('')
  expect(await n1.ok('zfs list -H -t volume -o volmode')).toBe('dev\ndev')
})

it('activates no guest LVM or RAID after a reboot, before or after the agent starts', async () => {
  // As in a pool that was created without the setting.
  await n1.ok('zfs inherit volmode tank/keelson')
  await n1.reboot()
  await n1.ok(`modprobe zfs && zpool import tank &&
    vgchange -q -ay -K --devices ${n1.disk('d1')} main && ls /dev/main/volume.*`)
  expect(await n1.ok(ACTIVATED)).toBe('')
  await cluster.startAgent('n1')
  await n1.waitFor(`cd /run/keelson/volumes && ls ${VOLUMES.join(' ')}`)
  expect(await probed()).toEqual([])
  expect(await n1.ok(ACTIVATED)).toBe('')
})

it('creating a ZFS pool does not import a zpool of the same name that a guest has created inside a volume', async () => {
  await cluster.untilNode('n1', 'ONLINE')
  await ask('volume create inner --size 128MiB --replicas 1 --pool lvm')
  await n1.ok(
    'zpool create -m none data $(realpath /run/keelson/volumes/inner) && zpool export data',
  )
  await ask(`pool create data --node n1 --kind ZFS_THIN --path data --disks ${n1.disk('d3')}`)
  await ask('volume delete inner')
})

it('udev still probes zvols that belong to the node and not to Keelson', async () => {
  await n1.ok('zfs create -V 16M tank/own')
  await n1.waitFor('test -b /dev/zvol/tank/own && mkswap -L own /dev/zvol/tank/own')
  expect(await n1.waitFor('realpath -e /dev/disk/by-label/own')).toMatch(/^\/dev\/zd/)
})

it("without the agent's udev rules, the node probes every volume and assembles a guest's RAID", async () => {
  await n1.ok(`
    rm /{etc,run}/udev/rules.d/59-keelson.rules && udevadm control --reload
    lvchange -q --refresh --devices ${n1.disk('d1')} main
    udevadm trigger $(realpath /run/keelson/volumes/*)`)
  expect(await probed()).toEqual(VOLUMES)
  expect(await n1.ok(ACTIVATED)).toMatch(/^md/m)
})
