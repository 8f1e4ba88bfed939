/** Three fresh servers with DRBD 9 lose all system disks, and `cluster init` adopts their pools. */
import { expect, it } from 'vitest'
import { hostKeyOf, installServer, startFreshCluster } from '../fresh-cluster.ts'
import { untilRedundant } from './cluster-init-faults.ts'
import { createFirstVm, initCluster } from './cluster-init-setup.ts'

const SLOW = { timeout: 7_200_000 }
const SERVERS = 'ssh://n1 ssh://n2 ssh://n3'

it('a new cluster has the data of one that lost all system disks', SLOW, async () => {
  await using cluster = await startFreshCluster('cluster-reinstall')
  await initCluster(cluster)
  await createFirstVm(cluster)
  await untilRedundant(cluster)

  const { drbdPackages, keelson, lab, setupFlags, workstation } = cluster

  async function checksum(): Promise<string> {
    await keelson('volume attach web-root --node n1')
    return lab.host('n1').ok('sha256sum </run/keelson/volumes/web-root')
  }

  await keelson('vm stop web')
  const before = await checksum()

  for (const host of lab.hosts) {
    await host.reinstall()
    await installServer(host, workstation)
  }

  const keys = (await Promise.all(lab.hosts.map(hostKeyOf))).join()
  const drbd = drbdPackages.map((path) => `--drbd-package ${path}`).join(' ')
  await keelson(
    `cluster init ${SERVERS} --adopt-pools --host-key ${keys} ${drbd} ${setupFlags} --yes`,
  )
  await keelson('volume adopt web-root')
  expect(await checksum()).toBe(before)
})
