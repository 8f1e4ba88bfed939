/** The steps of the `cluster-init` scenario from fresh servers to a shell in a VM. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { codeBlocks } from '../../docs/markdown.ts'
import { type FreshCluster, hostKeyOf, OPERATOR, SUDO_WITHOUT_PASSWORD } from '../fresh-cluster.ts'
import { GATEWAY, WEB_SERVER } from '../workstation.ts'
import { checkNatGuard } from './nat-guard.ts'

const README = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8')

const SERVERS = 'ssh://n1 ssh://n2 ssh://n3'

/** By default, a node reserves its only CPU for itself. */
const PROFILE = `apiVersion: keelson.dev/v1alpha1
kind: HardwareProfile
metadata: { name: one-cpu }
spec: { reserve: { cpus: 0, memory: 768MiB } }
`

/** One of the README's first four commands, without its comment. */
function readmeCommand(words: string): string {
  const command = codeBlocks(README)[0]!
    .split('\n')
    .find((line) => line.includes(words))

  assert.ok(command, `the README does not begin with ${words}`)
  return command.replace(/\s+#.*/, '')
}

function onAll({ lab }: FreshCluster, script: string): Promise<string[]> {
  return Promise.all(lab.hosts.map((host) => host.ok(script)))
}

/** Breaks the servers in six ways, expects one report and no change, and repairs them. */
export async function checkPreflight(cluster: FreshCluster): Promise<void> {
  const { lab, workstation } = cluster
  const [n1, n2] = [lab.host('n1'), lab.host('n2')]
  const machineId = await n1.ok('cat /etc/machine-id')
  await n1.ok(`echo data >${n1.disk('d1')}`)
  await n2.ok(`echo ${machineId} >/run/id && mount --bind /run/id /etc/machine-id && hostname n1`)
  await n2.setClockAhead(900_000)
  lab.cut('n1', 'n2')

  const keys = [await hostKeyOf(n1), await hostKeyOf(n2)]
  const { code, output } = await workstation.run(
    `./keelson cluster init ${SERVERS} --host-key ${keys} --drbd 8.4 --disks blank --yes`,
  )

  lab.heal('n1', 'n2')
  await n2.setClockAhead(0)
  await n2.ok('umount /etc/machine-id && hostname n2')
  assert.equal(await n1.ok(`head -c 4 ${n1.disk('d1')} && blkdiscard ${n1.disk('d1')}`), 'data')
  assert.equal(code, 6, output)

  for (const problem of [
    /n3: its SSH host key is unknown/,
    /same name/,
    /same machine ID/,
    /clock: .* ahead/,
    /cannot reach .* tcp\/2379.* udp\/6094/,
    /no blank disk/,
  ]) {
    assert.match(output, problem)
  }

  await onAll(cluster, '! test -e /etc/keelson && ! command -v etcd')
}

/** Runs the README's first two commands, and answers the questions on a terminal. */
export async function initCluster(cluster: FreshCluster): Promise<void> {
  const { drbdPackages, setupFlags, workstation } = cluster
  const installed = await workstation.run(readmeCommand('make install'))
  assert.equal(installed.code, 0, installed.output)

  await onAll(cluster, 'rm /etc/sudoers.d/lab')
  const { code, output } = await workstation.run(`${readmeCommand('cluster init')} ${setupFlags}`, {
    answers: {
      'Trust these': 'y',
      'sudo password': OPERATOR.password,
      'DRBD source': drbdPackages.join(' '),
      'Apply this plan': 'y',
    },
  })

  await onAll(cluster, SUDO_WITHOUT_PASSWORD)
  assert.equal(code, 0, output.slice(-3_000))
  assert.match(output, /sudo password/)
  assert.match(output, /New VMs fail over automatically/)
}

/** Expects one healthy control plane, DRBD 9 and a state backup on every server. */
export async function checkCluster(cluster: FreshCluster): Promise<void> {
  const { status } = JSON.parse(await cluster.keelson('cluster status -o json'))
  assert.equal(status.coordinators.length, 3)
  assert.equal(status.storeMembers.length, 3)
  assert.equal(status.failureTolerance.controlPlane.outcome, 'FAILURE_OUTCOME_SURVIVES')
  await onAll(
    cluster,
    `grep -q ^9 /sys/module/drbd/version && test ! -e /var/lib/etcd/default &&
    ls /var/backups/keelson-state/day-*.backup`,
  )
}

/** Fits the defaults to the lab's small nodes, then runs the README's other two commands. */
export async function createFirstVm(cluster: FreshCluster): Promise<void> {
  const { keelson, lab, workstation } = cluster
  const profile = join(workstation.home, 'one-cpu.yaml')
  writeFileSync(profile, PROFILE)
  await keelson(`cluster settings set image.mirror=http://${WEB_SERVER} vm.cpus=1 vm.memory=192MiB`)
  await keelson(`profile create ${profile}`)
  for (const { name } of lab.hosts) await keelson(`profile apply ${name} --profile one-cpu --yes`)
  const created = await workstation.run(readmeCommand('vm create'))
  assert.equal(created.code, 0, created.output)

  const shell = await workstation.run(`echo hostname | ${readmeCommand('vm ssh')}`)
  assert.match(shell.stdout, /^web$/m, shell.output)
}

/** Expects the guest to reach the outside, but not etcd. */
export async function checkNat({ keelson, lab }: FreshCluster): Promise<void> {
  const download = await keelson(
    `vm ssh web -- 'wget -qO- http://${WEB_SERVER}/debian-13/SHA512SUMS'`,
  )

  assert.match(download, /debian-13-generic/)
  const targets = [`${GATEWAY} 80`, ...lab.hosts.map(({ address }) => `${address} 2379`)]
  const probes = targets.map((target) => `! nc -w 10 ${target} -e true || echo ${target}`)
  assert.equal(await keelson(`vm ssh web -- '${probes.join('; ')}'`), `${GATEWAY} 80\n`)
}

/** Applies Debian's firewall on the gateway node, and returns the guest's outage in seconds. */
export async function applyFirewall({ keelson, lab }: FreshCluster): Promise<number> {
  const { routers } = JSON.parse(await keelson('router list -o json'))
  const gateway = lab.host(routers[0].status.exitNode)

  return await checkNatGuard({
    inGuest: (script) => keelson(`vm ssh web -- '${script}'`),
    onGateway: (script) => gateway.ok(script),
    nodeAddress: gateway.address,
    outside: `${GATEWAY} 80`,
  })
}

/** Expects a repeated init to keep services, files and settings, and a reset to be refused. */
export async function checkRepeat(cluster: FreshCluster): Promise<void> {
  const snapshot = async (): Promise<string[]> => [
    await cluster.keelson('export'),
    ...(await onAll(
      cluster,
      `systemctl show -p MainPID keelson-{agent,coordinator,etcd}
      find /etc/keelson /etc/systemd/system -type f -printf '%p %T@\\n'`,
    )),
  ]

  const before = await snapshot()
  assert.match(
    await cluster.keelson('cluster init ssh://n3 ssh://n1 ssh://n2'),
    /nothing was changed/,
  )
  await assert.rejects(cluster.keelson('cluster reset ssh://n1 --yes'), /finished cluster/)
  assert.deepEqual(await snapshot(), before)
}

/** Bridges the servers' only interface, and reaches the guest at a floating IP. */
export async function bridgeUplink({ keelson, workstation }: FreshCluster): Promise<void> {
  await keelson(
    `cluster init ${SERVERS} --uplink eth1 --uplink-range 10.77.0.100-10.77.0.110 --yes`,
  )
  await keelson('router update default --floating-ip web=10.77.0.105')
  const options = '-o StrictHostKeyChecking=accept-new -o ConnectionAttempts=100'
  const { output, stdout } = await workstation.run(
    `ssh -F none ${options} debian@10.77.0.105 hostname`,
  )

  assert.equal(stdout, 'web\n', output)
}
