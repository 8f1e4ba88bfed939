/** The faults of the `cluster-init` scenario, and the guest's writes that must survive them. */
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { type FreshCluster, hostKeyOf, installServer } from '../fresh-cluster.ts'
import type { LabServer } from '../server-lab.ts'

/** Writes numbered sectors in the guest `web`, and reconnects when the guest moves or restarts. */
export interface GuestWriter extends AsyncDisposable {
  /** Waits for new writes, then reads back every write that the guest has acknowledged. */
  verify(): Promise<void>
}

/** The first sector after the guest's image. */
const FIRST_SECTOR = 65_536
const PATIENCE_MS = 1_800_000

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = Date.now() + PATIENCE_MS
  while (!(await holds())) {
    assert.ok(Date.now() < deadline, `gave up waiting for ${what}`)
    await delay(10_000)
  }
}

/** Starts writing. */
export function startWriter({ keelson, workstation }: FreshCluster): GuestWriter {
  let acknowledged = 0
  let isStopped = false
  async function write(): Promise<void> {
    while (!isStopped) {
      const script = `set -e; for n in $(seq ${acknowledged + 1} ${acknowledged + 40}); do
        echo $n | dd of=/dev/vda seek=$((${FIRST_SECTOR} + n)) conv=sync,fsync status=none
        echo synced $n; sleep 5; done`
      await workstation.run(`timeout 300 ./keelson vm ssh web -- '${script}'`, {
        killWhen(output) {
          for (const [, number] of output.matchAll(/synced (\d+)\n/g)) acknowledged = Number(number)
          return isStopped
        },
      })
      await delay(5_000)
    }
  }
  const writing = write()
  return {
    async verify() {
      const count = acknowledged + 2
      await until('new writes', () => acknowledged >= count)
      const sectors = await keelson(
        `vm ssh web -- 'dd if=/dev/vda iflag=direct skip=${FIRST_SECTOR + 1} count=${count}'`,
      )
      const expected = Array.from({ length: count }, (_, index) => `${index + 1}\n`)
      assert.equal(sectors.replaceAll('\0', ''), expected.join(''))
    },
    [Symbol.asyncDispose]() {
      isStopped = true
      return writing
    },
  }
}

/** Waits until a server sees all three replicas of the guest's disk in this DRBD state. */
export function untilAllReplicas(host: LabServer, state: string): Promise<void> {
  return until(`${state} on all replicas`, async () => {
    const { stdout } = await host.sh('drbdsetup status web-root')
    return stdout.split(/\s/).filter((word) => word.endsWith(state)).length === 3
  })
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

/** Reboots a node in maintenance mode. The guest must not restart. */
export async function rebootInMaintenance(cluster: FreshCluster, host: LabServer): Promise<void> {
  const { keelson } = cluster
  const guestBoot = (): Promise<string> =>
    keelson('vm ssh web -- cat /proc/sys/kernel/random/boot_id')
  const before = await guestBoot()
  await keelson(`node drain ${host.name} --keep-replicas`)
  await host.ok('systemd-run --on-active=1 --timer-property=AccuracySec=1s systemctl reboot')
  await until('the shutdown', () => host.pid === undefined)
  await host.boot()
  await untilAllReplicas(host, 'disk:UpToDate')
  // A migration back would end the SSH connections of the next checks.
  await keelson(`node restore ${host.name} --leave-vms`)
  await untilRedundant(cluster)
  assert.equal(await guestBoot(), before)
}

/** Moves the VM to the leader's server, cuts that server's power and returns it. */
export async function cutLeaderWithVm(
  cluster: FreshCluster,
  writer: GuestWriter,
): Promise<LabServer> {
  const { keelson, lab } = cluster
  const { leader } = JSON.parse(await keelson('cluster status -o json')).status
  const host = lab.hosts.find(({ address }) => leader === `${address}:7443`)!
  if ((await nodeOfVm(cluster)) !== host.name) await keelson(`vm move web --to ${host.name}`)
  await writer.verify()
  await host.powerCut()
  return host
}

/** Gives a server a new system disk, and expects its node to keep the replicas on its data disk. */
export async function reinstallNode(
  { drbdPackage, keelson, setupFlags, workstation }: FreshCluster,
  host: LabServer,
): Promise<void> {
  const groupId = `blkid -p -o value -s UUID ${host.disk('d1')}`
  await host.reinstall()
  await installServer(host, workstation)
  const before = await host.ok(groupId)
  await keelson(
    `node add ssh://${host.name} --reinstalled --host-key ${await hostKeyOf(host)} --drbd-package ${drbdPackage} ${setupFlags} --yes`,
  )
  await untilAllReplicas(host, 'disk:UpToDate')
  assert.equal(await host.ok(groupId), before)
}

/** Cuts the power of all servers, and expects the VM to run exactly once without any command. */
export async function cutAllPower(cluster: FreshCluster, writer: GuestWriter): Promise<void> {
  const { hosts } = cluster.lab
  await Promise.all(hosts.map((host) => host.powerCut()))
  await Promise.all(hosts.map((host) => host.boot()))
  await writer.verify()
  await untilRedundant(cluster)
  const guests = await Promise.all(hosts.map((host) => host.ok('virsh list --uuid')))
  assert.equal(guests.filter((list) => list.trim() !== '').length, 1)
}
