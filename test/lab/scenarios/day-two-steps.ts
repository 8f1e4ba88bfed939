/** Control plane changes for the `cluster-init` scenario, with its guest `web`. */
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import type { FreshCluster } from '../fresh-cluster.ts'
import type { LabServer } from '../server-lab.ts'
import { untilAllReplicas } from './cluster-init-faults.ts'

/** Replaces the coordinator and etcd member that a server has lost in its reinstallation. */
export async function replaceCoordinator(cluster: FreshCluster, host: LabServer): Promise<void> {
  await cluster.keelson(`cluster coordinator replace ${host.name} ssh://${host.name} --yes`)
  const members = await host.ok(
    '/usr/local/sbin/keelson-etcdctl --dial-timeout 1m --command-timeout 1m member list',
  )

  assert.equal(members.match(/ started, .*false$/gm)?.length, 3, members)
}

/** Powers the cluster off, and boots it in reverse order. The guest starts only on request. */
export async function shutDownAndStart({ keelson, lab }: FreshCluster): Promise<void> {
  async function countGuests(): Promise<number> {
    const lists = await Promise.all(lab.hosts.map((host) => host.ok('virsh list --uuid')))
    return lists.filter((list) => list.trim() !== '').length
  }

  await keelson('cluster shutdown --yes')
  while (lab.hosts.some((host) => host.pid !== undefined)) await delay(5_000)
  for (const host of lab.hosts.toReversed()) await host.boot()
  for (const host of lab.hosts) await untilAllReplicas(host, 'role:Secondary')
  assert.equal(await countGuests(), 0)
  await keelson('cluster start')
  assert.equal(await countGuests(), 1)
}
