/** Three nodes with DRBD 9 and a writing guest lose all etcd members. One command recovers. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { AGENT_DATA } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'
import { startContainerControlPlane } from './container-control-plane.ts'
import { createCounterVolume, EMULATION, untilCounting, VM_NODES } from './counter.ts'
import { isRedundant } from './replicas.ts'

const CLI = resolve(import.meta.dirname, '../../../keelson')
const FLOATING_IP = '198.51.100.106'

/** Only n1 has networks, because OVN is slow on emulated CPUs. */
const START_SWITCH = `modprobe tun
  /usr/share/openvswitch/scripts/ovs-ctl --system-id=random start
  ip link add public0 type veth peer name outside0 && ip link set outside0 up`

/** Notes each second in which the guest has acknowledged a write on its serial console. */
const RECORD_WRITES = `socat -u UNIX:$(echo /run/keelson/machines/*.console) - 2>/dev/null |
  while read -r _; do
    read -r now _ </proc/uptime
    [ "\${now%.*}" = "\${last-}" ] || echo "\${now%.*}"
    last=\${now%.*}
  done >/run/ticks 2>/dev/null &`

/** The control plane is down for far longer. Busy lab nodes stall a guest for some seconds. */
const LONGEST_GAP_SECONDS = 10

/** As for a node without SSH. Returns the flags that name the copy. */
async function copyArchive({ name, ok }: LabHost, workstation: string): Promise<string> {
  await mkdir(join(workstation, name))

  for (const file of ['node', 'log']) {
    const text = await ok(`base64 -w0 ${AGENT_DATA}/archive/${file}`)
    await writeFile(join(workstation, name, file), Buffer.from(text, 'base64'))
  }

  return `--archive ${name}`
}

it('brings everything back, and the guests never pause', { timeout: 3_600_000 }, async () => {
  await using plane = await startContainerControlPlane()
  await using lab = await startLab({ ...VM_NODES, name: 'cluster-restore' })
  const run = (...args: string[]) => plane.run(...args, '--timeout', '10m')
  const ask = askerOf(run)
  const untilRedundant = () =>
    expect
      .poll(async () => isRedundant((await ask('volume show root')).volume), { interval: 5_000 })
      .toBe(true)

  await lab.host('n1').ok(START_SWITCH)
  await ask('cluster settings set node.offline-after=5m')
  await plane.join(lab, EMULATION)
  await createCounterVolume({ lab, run })
  await ask('vm create web --cpu 1 --memory 16MiB --volume root --node n2')
  await untilPhase(ask, 'web', 'RUNNING')
  await untilRedundant()

  const writer = lab.host('n2')
  const { bootCount } = await untilCounting(writer)
  await writer.ok(RECORD_WRITES)

  await expect
    .poll(async () => (await ask('node show n1')).node.status.capabilities, { interval: 5_000 })
    .toEqual(expect.arrayContaining(['bridge', 'network']))
  await ask('bridge create br-public --node n1 --port public0')
  await ask(
    'network create public --physical public --bridge br-public --subnet 198.51.100.0/24 --share',
  )

  const { token, userToken } = await ask('cluster token create --user eve --role admin')
  const asEve = () => plane.site.exec(['env', `KEELSON_TOKEN=${token}`, CLI, 'vm', 'list'])
  expect((await asEve()).code).toBe(0)
  await ask('cluster backup create old.backup')

  await ask('tenant create shop')
  await ask('network create lan --tenant shop --subnet 10.9.0.0/24')
  await ask(
    'vm create app --tenant shop --cpu 1 --memory 16MiB --disk 16MiB,class=patient --network lan --node n1',
  )
  await ask(
    `router create edge --tenant shop --network lan --external-network public --floating-ip app=${FLOATING_IP}`,
  )
  await untilPhase(ask, 'shop/app', 'RUNNING')
  await ask(`cluster token delete ${userToken.id}`)

  const observe = async () => ({
    manifest: (await run('export')).stdout,
    guests: await Promise.all(lab.hosts.map((host) => host.ok('pgrep ^qemu-system || true'))),
  })

  const before = await observe()
  expect(before.manifest).toContain(FLOATING_IP)
  expect(before.guests.map(Boolean)).toEqual([true, true, false])
  const firstTick = await writer.waitFor('wc -l </run/ticks | grep -vx 0')

  for (const server of plane.servers) {
    await server.ok('systemctl stop keelson-etcd && rm -r /var/lib/keelson-etcd/member')
  }

  const urls = plane.servers.map(({ url }) => url)
  const archives = await Promise.all(lab.hosts.map((one) => copyArchive(one, plane.site.directory)))
  const restored = await ask(`cluster restore ${[...urls, ...archives].join(' ')} old.backup --yes`)
  expect(JSON.stringify(restored)).toContain('rolled forward')

  await untilRedundant()
  expect(await observe()).toEqual(before)
  expect(await asEve()).toMatchObject({ stderr: expect.stringContaining('token is not known') })

  // The node takes an order about a VM that the backup lacks.
  await ask('vm stop shop/app --force')
  await lab.host('n1').waitFor('! pgrep ^qemu-system')
  expect(await untilCounting(writer)).toMatchObject({ bootCount, surprises: 0 })

  // The last time is the present, so a write that still hangs shows as a gap too.
  const times = await writer.ok(`tail -n +${firstTick} /run/ticks; cut -d. -f1 /proc/uptime`)
  const seconds = times.split('\n').map(Number)
  const gaps = seconds.slice(1).map((time, index) => time - seconds[index]!)
  expect(gaps.length).toBeGreaterThan(LONGEST_GAP_SECONDS)
  expect(Math.max(...gaps)).toBeLessThanOrEqual(LONGEST_GAP_SECONDS)
})
