/** A guest that plain virsh defined on a lab node is imported into replicas on LVM and ZFS. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { askerOf } from '../../machines/life.ts'
import { type LabHost, startLab } from '../index.ts'
import { assemble, startVmCluster, VM_NODES } from './counter.ts'
import { isEqual } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'

const MAC = '52:54:00:4b:45:02'
const IMAGE = '/srv/guests/db.qcow2'
const DOMAIN = `<domain type='qemu'><name>db</name><memory unit='MiB'>16</memory>
  <os><type>hvm</type></os><devices>
  <disk type='volume'><driver type='qcow2'/><source pool='guests' volume='db.qcow2'/><target dev='vda'/></disk>
  <interface type='bridge'><source bridge='br0'/><mac address='${MAC}'/><model type='virtio'/></interface>
  </devices></domain>`

/** Returns the flags with which `vm import` reaches the node. */
async function startSshd(host: LabHost, key: string): Promise<string> {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  const script = `set -e
    mkdir -p /run/sshd ~/.ssh; cat >~/.ssh/authorized_keys
    useradd --system sshd
    ssh-keygen -q -t ed25519 -N '' -f /run/host-key
    /usr/sbin/sshd -f /dev/null -h /run/host-key
    ssh-keygen -lf /run/host-key.pub`

  const [, fingerprint] = (await host.ok(script, { input: readFileSync(`${key}.pub`) })).split(' ')
  return `--from ssh://root@127.0.0.1:${host.portTo(22)} --identity-file ${key} --host-key ${fingerprint}`
}

/** Returns the checksum of the guest's disk, which has data at both ends. */
async function defineGuest(host: LabHost, bootSector: Buffer): Promise<string> {
  await host.ok('cat >/tmp/disk', { input: bootSector })
  const script = `set -e
    cat >/tmp/db.xml
    truncate --size 15M /tmp/disk; head --bytes 1M /dev/urandom >>/tmp/disk
    mkdir /srv/guests; qemu-img convert -O qcow2 /tmp/disk ${IMAGE}
    virsh 'pool-create-as guests dir --target /srv/guests; define /tmp/db.xml'`

  await host.ok(script, { input: DOMAIN })
  return host.ok('md5sum </tmp/disk')
}

it('copies the disk to both replicas, and the guest boots with its MAC address', async () => {
  await using lab = await startLab({ ...VM_NODES, name: 'import', hosts: 2, openPorts: [22] })
  const [n1, source] = [lab.host('n1'), lab.host('n2')]
  const [from, checksum] = await Promise.all([
    startSshd(source, join(lab.directory, 'key')),
    defineGuest(source, assemble(lab.directory, 'mac-address')),
    n1.ok('modprobe tun; /usr/share/openvswitch/scripts/ovs-ctl --system-id=random start'),
  ])

  await using cluster = await startVmCluster(lab, ['node.offline-after=5m'])
  const ask = askerOf((...args) => cluster.run(...args, '--timeout', '10m'))
  await Promise.all([
    ask(`pool create main --node n1 --kind LVM_THIN --disks ${n1.disk('d1')} --wipe --yes`),
    ask(`pool create main --node n2 --kind ZFS_THIN --disks ${source.disk('d1')} --wipe --yes`),
  ])
  await expect
    .poll(async () => (await ask('node show n1')).node.status.capabilities, { interval: 5_000 })
    .toEqual(expect.arrayContaining(['machine', 'network']))
  await ask(`class create pair --replicas 2 ${PATIENT}`)
  await ask('network create lan --subnet 10.1.0.0/24')

  const sourceState = (): Promise<string> => source.ok(`virsh dumpxml db && md5sum ${IMAGE}`)
  const before = await sourceState()
  const { sentBytes } = await ask(`vm import db ${from} --class pair --map-network br0=lan`)
  expect(Number(sentBytes)).toBeLessThanOrEqual(2 * 2 ** 20)
  expect(await sourceState()).toBe(before)
  await cluster.untilVolume('db-vda', isEqual)

  const read = 'dd if=$(drbdadm sh-ll-dev db-vda) bs=1M iflag=direct status=none'
  for (const host of lab.hosts) expect(await host.ok(`${read} count=16 | md5sum`)).toBe(checksum)

  await ask('vm start db')
  await expect
    .poll(() => source.ok(`${read} count=1 | od -An -tx1 -j512 -N6`), { interval: 5_000 })
    .toContain(MAC.replaceAll(':', ' '))
})
