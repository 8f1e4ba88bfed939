/** A DRBD volume with encryption both at rest and in transit. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { startLabCluster } from '../cluster.ts'
import { startLab } from '../index.ts'
import { startTang } from './key-servers.ts'
import { isEqual } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'
import { setTransitEncryption } from './transit-encryption.ts'

const DISKS = ['plain', 'vault'].map((name) => ({ name, sizeBytes: 2 ** 28 }))

it('written data is not readable on either raw disk or on the replication link, also after an unattended reboot', async () => {
  installTools(['test/lab/scenarios/luks'])
  await using lab = await startLab({
    name: 'luks-drbd',
    hosts: 2,
    image: 'encryption',
    disks: DISKS,
  })
  const frames: Buffer[] = []
  lab.capture((frame) => void frames.push(Buffer.from(frame)))

  await using tang = await startTang(join(lab.directory, 'tang'))
  await using cluster = await startLabCluster(lab)
  const [n1, n2] = [lab.host('n1'), lab.host('n2')]
  const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '5m')

  /** The disks, pools, class and volume all have the same name. */
  async function createVolume(name: string, poolFlags: string) {
    await Promise.all(
      lab.hosts.map((host) =>
        keelson(`pool create ${name} --node ${host.name} --disks ${host.disk(name)} ${poolFlags}`),
      ),
    )
    await keelson(`class create ${name} --replicas 2 --pool ${name} ${PATIENT}`)
    await keelson(`volume create ${name} --size 16MiB --class ${name}`)
    await cluster.untilVolume(name, isEqual)
    await keelson(`volume attach ${name} --node n1`)
  }

  const write = (volume: string, marker: string) =>
    n1.ok(`yes ${marker} | dd of=/run/keelson/volumes/${volume} bs=64K count=1 \\
      iflag=fullblock oflag=direct conv=nocreat,fsync status=none`)

  const placesOf = (disk: string, marker: string) => [
    ...['n1', 'n2'].filter((node) =>
      readFileSync(join(lab.directory, node, 'disks', disk)).includes(marker),
    ),
    ...(frames.some((frame) => frame.includes(marker)) ? ['link'] : []),
  ]

  await createVolume('plain', '--kind LVM_THIN')
  await write('plain', 'readable-marker')
  expect(placesOf('plain', 'readable-marker')).toEqual(['n1', 'n2', 'link'])

  for (const host of lab.hosts) await host.ok('echo 2 >/proc/sys/net/ipv4/conf/all/rp_filter')
  await setTransitEncryption(cluster, 'on')
  await createVolume('vault', `--kind LVM_THIN --encrypted --tang ${tang.url}=${tang.thumbprint}`)
  await write('vault', 'secret-marker')
  expect(placesOf('vault', 'secret-marker')).toEqual([])

  // The write needs the coordinator's grant. The unlock and the resync must do without it.
  await n2.powerCut()
  await write('vault', 'resynced-marker')
  await cluster.coordinator.stop()
  await n2.boot()
  await cluster.startAgent('n2')
  await n1.waitFor('sleep 2; drbdadm dstate vault | grep -x UpToDate/UpToDate')

  const read = 'dd if=$(drbdadm sh-ll-dev vault) bs=4K count=1 iflag=direct status=none | head -1'
  expect(await n2.ok(read)).toBe('resynced-marker')
  expect(placesOf('vault', 'resynced-marker')).toEqual([])
})
