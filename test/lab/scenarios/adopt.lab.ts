/** All system disks are lost, and a new cluster adopts the DRBD replicas in the thin LVM pools. */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { findExistingPools } from '@keelson/cli/servers'
import { expect, it } from 'vitest'
import { AGENT_DATA, type LabCluster, startLabCluster } from '../cluster.ts'
import { startLab } from '../index.ts'
import { readSum, write } from './data.ts'
import { isEqual, writesAlone } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'

const SETTINGS = { settings: ['node.offline-after=45s'] }
const CLASS = `class create pair --replicas 2 ${PATIENT}`

const ask = (cluster: LabCluster, command: string) =>
  cluster.ask(...command.split(' '), '--timeout', '5m')

it('adopts the newest replica byte for byte, and replicates it again', async () => {
  await using lab = await startLab({ name: 'adopt', hosts: 2 })
  const [n1, n2] = [lab.host('n1'), lab.host('n2')]
  const sums = { older: '', newest: '', plain: '' }

  {
    await using lost = await startLabCluster(lab, SETTINGS)

    for (const { disk, name } of lab.hosts) {
      await ask(lost, `pool create fast --node ${name} --kind LVM_THIN --disks ${disk('d1')}`)
    }

    await ask(lost, CLASS)
    await ask(lost, 'volume create db --size 30MiB --class pair')
    await ask(lost, 'volume create plain --size 30MiB --node n1')
    await lost.untilVolume('db', isEqual)
    await ask(lost, 'volume attach db --node n2')
    sums.plain = await write(n1, 'plain', 'plain')
    sums.older = await write(n2, 'db', 'older')

    await n1.powerCut()
    sums.newest = await write(n2, 'db', 'newest')
    await lost.untilVolume('db', writesAlone('n2'))
    await n2.powerCut()
  }

  for (const name of ['coordinator', 'config.yaml']) {
    await rm(join(lab.directory, name), { recursive: true })
  }

  await Promise.all(lab.hosts.map((host) => host.boot()))
  for (const host of lab.hosts) await host.ok(`rm -rf ${AGENT_DATA}/* /etc/drbd.d/keelson*`)

  await using fresh = await startLabCluster(lab, SETTINGS)

  for (const host of lab.hosts) {
    const remote = { run: (script: string) => host.ok(script), close: () => undefined }
    for (const { kind, name, path, uid } of await findExistingPools(remote, '')) {
      const place = `--node ${host.name} --kind ${kind} --path ${path}`
      await ask(fresh, `pool create ${name} ${place} --adopt ${uid}`)
    }
  }

  expect((await ask(fresh, 'volume foreign list')).foreignVolumes).toMatchObject([
    {
      name: 'db',
      copies: [
        { node: 'n2', age: 'COPY_AGE_NEWEST' },
        { node: 'n1', age: 'COPY_AGE_OLDER' },
      ],
    },
    { name: 'plain', copies: [{ node: 'n1', age: 'COPY_AGE_NEWEST' }] },
  ])

  async function sumOn(node: string, volume: string): Promise<string> {
    await ask(fresh, `volume attach ${volume} --node ${node}`)
    const sum = await readSum(lab.host(node), volume)
    await ask(fresh, `volume detach ${volume}`)
    return sum
  }

  await ask(fresh, CLASS)
  await ask(fresh, 'volume adopt db --class pair')
  await ask(fresh, 'volume adopt plain --class pair')
  await ask(fresh, 'volume adopt db --name older --node n1 --replicas 1 --force')
  expect(await sumOn('n1', 'older')).toBe(sums.older)

  for (const name of ['db', 'plain']) {
    await fresh.untilVolume(name, isEqual)
    await ask(fresh, `volume foreign delete ${name} --yes`)
  }

  for (const node of ['n1', 'n2']) {
    expect([await sumOn(node, 'db'), await sumOn(node, 'plain')]).toEqual([sums.newest, sums.plain])
  }
})
