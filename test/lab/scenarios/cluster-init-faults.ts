/** The faults of the `cluster-init` scenario. */
import assert from 'node:assert/strict'
import { type FreshCluster, hostKeyOf, installServer } from '../fresh-cluster.ts'
import type { LabServer } from '../server-lab.ts'
import { type GuestWriter, until } from './cluster-init-writer.ts'

/** Waits until a server sees all three replicas of the guest's disk in this DRBD state. */
export function untilAllReplicas(host: LabServer, state: string): Promise<void> {
  return until(`${state} on all replicas`, async () => {
    const { stdout } = await host.sh('drbdsetup status web-root')
    return stdout.split(/\s/).filter((word) => word.endsWith(state)).length === 3
  })
}

async function leaderOf({ keelson }: FreshCluster): Promise<string> {
  return JSON.parse(await keelson('cluster status -o json')).status.leader
}

async function nodeOfVm({ keelson }: FreshCluster): Promise<string> {
  return JSON.parse(await keelson('vm show web -o json')).virtualMachine.status.node
}

/** Waits until all three servers are back, and the cluster would survive the loss of any. */
export function untilRedundant({ workstation }: FreshCluster): Promise<void> {
  return until('full redundancy', async () => {
    const { stdout } = await workstation.run('./keelson cluster status')
    return ['Data', 'VMs', 'Control plane'].every((part) => stdout.includes(`${part}: yes`))
  })
}

/** Reboots a node in maintenance mode. */
export async function rebootInMaintenance(cluster: FreshCluster, host: LabServer): Promise<void> {
  const { keelson } = cluster
  await keelson(`node maintenance enable ${host.name}`)
  await Promise.all([
    keelson(`node reboot ${host.name}`),
    until('the shutdown', () => host.pid === undefined, 500).then(() => host.boot()),
  ])
  await untilAllReplicas(host, 'disk:UpToDate')
  await keelson(`node resume ${host.name} --leave-vms`)
  await untilRedundant(cluster)
}

/** Runs `reboot` on the VM's node, and keeps the node off until the VM has failed over. */
export async function rebootUnderVm(cluster: FreshCluster, writer: GuestWriter): Promise<void> {
  const host = cluster.lab.host(await nodeOfVm(cluster))
  await host.ok('systemctl is-active drbd-graceful-down drbd-graceful-shutdown')

  await writer.verifyAcrossShutdown(async () => {
    await host.ok('systemd-run --quiet --on-active=2 --timer-property=AccuracySec=1 reboot')
    await until('the shutdown', () => host.pid === undefined, 500)
  })
  assert.notEqual(await nodeOfVm(cluster), host.name)

  await host.boot()
  await untilAllReplicas(host, 'disk:UpToDate')
  await untilRedundant(cluster)
}

/** Moves the VM to the leader's server, cuts its power, and returns it after the failover. */
export async function cutLeaderWithVm(
  cluster: FreshCluster,
  writer: GuestWriter,
): Promise<LabServer> {
  const { keelson, lab } = cluster
  const leader = await leaderOf(cluster)
  const host = lab.hosts.find(({ address }) => leader === `${address}:7443`)!
  if ((await nodeOfVm(cluster)) !== host.name) await keelson(`vm migrate web --to ${host.name}`)

  await untilRedundant(cluster)
  await writer.untilWriting()
  assert.equal(await leaderOf(cluster), leader)
  await writer.untilWriting()
  await host.powerCut()
  await writer.verify()
  assert.notEqual(await nodeOfVm(cluster), host.name)
  return host
}

/** Gives a server a new system disk, and expects its node to keep the replicas on its data disk. */
export async function reinstallNode(
  { drbdPackages, keelson, setupFlags, workstation }: FreshCluster,
  host: LabServer,
): Promise<void> {
  const groupId = `blkid -p -o value -s UUID ${host.disk('d1')}`
  const drbdFlags = drbdPackages.map((path) => `--drbd-package ${path}`).join(' ')
  await host.reinstall()
  await installServer(host, workstation)

  const before = await host.ok(groupId)
  await keelson(
    `node add ssh://${host.name} --reinstalled --host-key ${await hostKeyOf(host)} ${drbdFlags} ${setupFlags} --yes`,
  )
  await untilAllReplicas(host, 'disk:UpToDate')
  assert.equal(await host.ok(groupId), before)
}

/** Cuts the power of all servers, and expects the VM to run exactly once without any command. */
export async function cutAllPower(cluster: FreshCluster, writer: GuestWriter): Promise<void> {
  const { hosts } = cluster.lab
  await writer.untilWriting()
  await Promise.all(hosts.map((host) => host.powerCut()))
  await Promise.all(hosts.map((host) => host.boot()))
  await writer.verify()
  await untilRedundant(cluster)

  const guests = await Promise.all(hosts.map((host) => host.ok('virsh list --uuid')))
  assert.equal(guests.filter((list) => list.trim() !== '').length, 1)
}
