/**
 * Three fresh servers with DRBD 9 and a writing guest lose all etcd members, and later all system
 * disks. Each test continues where the previous one ended.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type FreshCluster, hostKeyOf, installServer, startFreshCluster } from '../fresh-cluster.ts'
import { untilRedundant } from './cluster-init-faults.ts'
import { bridgeUplink, createFirstVm, initCluster } from './cluster-init-setup.ts'
import { itInFull } from './in-full.ts'

const SLOW = { timeout: 3_600_000 }
const SERVERS = 'ssh://n1 ssh://n2 ssh://n3'

/** Behind the guest's image. The time of each synced write is kept in memory. */
const WRITE_AND_TIME = `trap "" HUP
  while echo tick | dd of=/dev/vda seek=80000 conv=sync,fsync status=none
  do cut -d. -f1 /proc/uptime; sleep 1; done >/ticks 2>&1 &`

/** The control plane is down for far longer. Busy lab nodes stall a guest for some seconds. */
const LONGEST_GAP_SECONDS = 10

let cluster: FreshCluster

beforeAll(async () => {
  cluster = await startFreshCluster('cluster-restore')
  await initCluster(cluster)
  await createFirstVm(cluster)
  await bridgeUplink(cluster)
  await untilRedundant(cluster)
}, SLOW.timeout)
afterAll(() => cluster?.[Symbol.asyncDispose]())

describe('a cluster that has lost', SLOW, () => {
  it('all etcd members is back after one command, and its guests never pause', async () => {
    const { keelson, lab, workstation } = cluster
    const ask = async (line: string) => JSON.parse(await keelson(`${line} -o json`))
    const guests = (): Promise<string[]> =>
      Promise.all(lab.hosts.map((host) => host.ok('pgrep ^qemu-system || true')))

    const { token, userToken } = await ask('cluster token create --user eve --role admin')
    await keelson('cluster backup create old.backup')

    await keelson('tenant create shop')
    await keelson('network update uplink --share')
    await keelson('network create lan --tenant shop --subnet 10.9.0.0/24')
    await keelson('vm create app --tenant shop --memory 64MiB --disk 8MiB --network lan')
    await keelson(
      'router create edge --tenant shop --network lan --external-network uplink --floating-ip app=10.77.0.106',
    )
    await keelson(`cluster token delete ${userToken.id}`)

    const before = { export: await keelson('export'), guests: await guests() }
    await keelson(`vm ssh web -- '${WRITE_AND_TIME}'`)

    for (const host of lab.hosts) {
      await host.ok('systemctl stop keelson-etcd && rm -r /var/lib/keelson-etcd/member')
    }

    await keelson(`cluster restore ${SERVERS} old.backup --yes`)
    await untilRedundant(cluster)

    expect(before.export).toContain('10.77.0.106')
    expect({ export: await keelson('export'), guests: await guests() }).toEqual(before)
    expect((await workstation.run(`KEELSON_TOKEN=${token} ./keelson vm list`)).output).toMatch(
      /token/,
    )
    await keelson('vm stop shop/app --force')

    // The last time is the present, so a write that still hangs shows as a gap too.
    const times = await keelson(`vm ssh web -- 'cat /ticks; cut -d. -f1 /proc/uptime'`)
    const seconds = times.trim().split('\n').map(Number)
    const gaps = seconds.slice(1).map((time, index) => time - seconds[index]!)
    expect(gaps.length).toBeGreaterThan(LONGEST_GAP_SECONDS)
    expect(Math.max(...gaps)).toBeLessThanOrEqual(LONGEST_GAP_SECONDS)
  })

  itInFull('all system disks has its data again on a new cluster', async () => {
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
})
