/** Backups of a DRBD volume through the CLI, to S3, on thin LVM and ZFS. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { RECOVERY_KEY } from '../../backups/client.ts'
import { startSeaweedFs } from '../../backups/seaweedfs.ts'
import { temporaryDirectory } from '../../programs/index.ts'
import { startLabCluster } from '../cluster.ts'
import { OUTSIDE, startLab } from '../index.ts'
import { readSum, write } from './data.ts'
import { connectedTo, isEqual } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'

it('backs up incrementally from the secondary, or from the primary if the volume is degraded, and restores both backups', async () => {
  await using s3 = await startSeaweedFs()
  await using files = await temporaryDirectory()
  await using lab = await startLab({
    name: 'drbd-backups',
    hosts: 2,
    image: 'tools',
    memoryMiB: 1280,
  })
  await using cluster = await startLabCluster(lab)
  const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '10m')
  const backUp = async (name: string) =>
    (await keelson(`backup create ${name} --volume data`)).backup.status.disks[0]

  const { accessKeyId, location, secretAccessKey } = s3.target('site', OUTSIDE)
  const [key, credentials] = [join(files.path, 'key'), join(files.path, 's3.env')]
  await writeFile(key, RECOVERY_KEY)
  await writeFile(
    credentials,
    `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
  )
  await keelson(
    `backup-target create s3 --location ${location} --key-file ${key} --credentials-file ${credentials}`,
  )

  for (const [node, kind] of Object.entries({ n1: 'LVM_THIN', n2: 'ZFS_THIN' })) {
    await keelson(
      `pool create fast --node ${node} --kind ${kind} --disks ${lab.host(node).disk('d1')}`,
    )
  }

  await keelson(`class create pair --replicas 2 ${PATIENT}`)
  await keelson('volume create data --size 30MiB --class pair')
  await keelson('volume attach data --node n1')
  await cluster.untilVolume('data', isEqual)

  expect(await backUp('empty')).toMatchObject({ node: 'n2', layers: 1 })

  const sum = await write(lab.host('n1'), 'data', 'written')
  expect(await backUp('written')).toMatchObject({ node: 'n2', layers: 2 })
  await keelson('backup restore written --name copy')

  for (const node of ['n2', 'n1']) {
    await keelson(`volume attach copy --node ${node}`)
    expect(await readSum(lab.host(node), 'copy')).toBe(sum)
    await keelson('volume detach copy')
  }

  // n2 stays online and has the base snapshot, but misses the next write.
  lab.cut('n1', 'n2')

  const degradedSum = await write(lab.host('n1'), 'data', 'degraded')
  await cluster.untilVolume('data', connectedTo('n2', false))
  expect(await backUp('partitioned')).toMatchObject({ node: 'n1', layers: 1 })
  await lab.host('n2').powerCut()
  await cluster.untilNode('n2', 'OFFLINE')

  const aloneSum = await write(lab.host('n1'), 'data', 'alone')
  expect(await backUp('alone')).toMatchObject({ node: 'n1', layers: 2 })

  for (const [name, expected] of Object.entries({ partitioned: degradedSum, alone: aloneSum })) {
    await keelson(`backup restore ${name} --name ${name} --replicas 1`)
    await keelson(`volume attach ${name} --node n1`)
    expect(await readSum(lab.host('n1'), name)).toBe(expected)
  }
})
