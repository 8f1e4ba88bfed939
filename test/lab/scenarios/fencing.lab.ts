/** Automatic failover on two nodes with DRBD 8.4. Each BMC is an ipmi_sim that kills QEMU. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startFencer } from '../../fencing/fencer.ts'
import { IPMI_PASSWORD, startIpmiSim } from '../../fencing/ipmi-sim.ts'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { access, type Program } from '../../programs/index.ts'
import { installTools } from '../../suites/packages.ts'
import type { LabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { createCounterVolume, startVmCluster, untilCounting, VM_NODES } from './counter.ts'
import { isRedundant } from './replicas.ts'

const started = new AsyncDisposableStack()
const bmcs: Record<string, object> = {}
let lab: Lab
let cluster: LabCluster
let fencer: Program
let first: LabHost
let second: LabHost
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))

/** Holds the processes that the node's BMC kills. */
const pidFile = ({ name }: LabHost): string => join(lab.directory, name, 'pids')

beforeAll(async () => {
  installTools(['test/fencing'])
  lab = started.use(await startLab({ ...VM_NODES, hosts: 2, name: 'fencing' }))
  cluster = started.use(await startVmCluster(lab))

  for (const host of lab.hosts) {
    const uuid = await host.ok('cat /sys/class/dmi/id/product_uuid')
    const pids = `$(cat ${pidFile(host)})`
    const chassis = { isOn: `kill -0 ${pids} 2>/dev/null`, powerOff: `kill -9 ${pids}` }
    const bmc = await startIpmiSim(join(lab.directory, host.name, 'bmc'), uuid, chassis)
    bmcs[host.name] = { address: started.use(bmc).address, password: IPMI_PASSWORD }
    writeFileSync(pidFile(host), String(host.pid))
  }

  await createCounterVolume(cluster)
  await ask('vm create web --cpu 1 --memory 16MiB --volume root')
  first = lab.host((await untilPhase(ask, 'web', 'RUNNING')).node)
  second = lab.hosts.find((host) => host !== first)!
  await cluster.untilVolume('root', isRedundant)
})
afterAll(() => started.disposeAsync())

async function runFencer(): Promise<void> {
  const { token } = await ask('cluster token create --user fencer --role fencer')
  const program = await startFencer(
    lab.directory,
    { ...(await access(cluster.config)), token },
    bmcs,
  )

  fencer = started.adopt(program, () => program.stop())
}

async function untilShown(command: string, text: RegExp): Promise<void> {
  const output = async (): Promise<string> => (await cluster.run(...command.split(' '))).stdout
  await expect.poll(output, { interval: 3_000 }).toMatch(text)
}

/** The counts that the guest has acknowledged, from the node's serial console. */
function acknowledged({ name }: LabHost): number[] {
  const log = readFileSync(join(lab.directory, name, 'console.log'), 'utf8')
  return (log.match(/^[0-7]{11}$/gm) ?? []).map((octal) => Number.parseInt(octal, 8))
}

/** Freezes a node while its guest writes. */
async function hang(host: LabHost): Promise<void> {
  await host.ok('socat -u UNIX:$(echo /run/keelson/machines/*.console) - >/dev/ttyS0 2>&1 &')
  await expect.poll(() => acknowledged(host).length).toBeGreaterThan(10)
  process.kill(host.pid!, 'SIGSTOP')
}

/** Returns the time at which the guest was seen running. */
async function expectFailover(from: LabHost, to: LabHost): Promise<number> {
  await cluster.untilVolume('root', ({ status }) =>
    status.attachments?.some(({ node }: { node: string }) => node === to.name),
  )
  expect(from.pid).toBeUndefined()
  await to.waitFor(`sleep 0.5; grep -qs "<domstatus state='running'" /run/libvirt/qemu/*.xml`)

  const startedAt = Date.now()
  const { bootCount, surprises } = await untilCounting(to)
  expect(surprises).toBe(0)
  expect(bootCount).toBeGreaterThanOrEqual(acknowledged(from).at(-1)!)
  return startedAt
}

it('reports that a VM can fail over only once a fencer daemon is running', async () => {
  await untilShown('vm show web', /Failover: +no: no fencer is configured/)
  await runFencer()
  await untilShown('vm show web', /Failover: +automatic/)
})

it("restarts a hung node's guest elsewhere with every acknowledged write", async ({ annotate }) => {
  await hang(first)
  const hungAt = Date.now()
  const startedAt = await expectFailover(first, second)
  const { confirmedOff, offlineSince } = (await ask(`node show ${first.name}`)).node.status
  const after = (time: string | number): string => `${(+new Date(time) - hungAt) / 1_000} s`
  await annotate(
    `Offline after ${after(offlineSince)}, fenced after ${after(confirmedOff.confirmedAt)}, ` +
      `guest started after ${after(startedAt)}`,
  )
})

it('lets the fenced node rejoin without starting the guest again', async () => {
  await first.boot()
  writeFileSync(pidFile(first), String(first.pid))
  await cluster.startAgent(first.name)
  await cluster.untilNode(first.name, 'ONLINE')
  await cluster.untilVolume('root', isRedundant)
  await untilShown('vm show web', /Failover: +automatic/)
  expect(await first.ok('drbdadm role root')).toMatch(/^Secondary/)
  expect(await untilCounting(second)).toMatchObject({ surprises: 0 })
})

it('does not fence a node that has only lost its agent', async () => {
  await cluster.stopAgent(second.name, 'KILL')
  await untilShown(`node show ${second.name}`, /Not fenced: .* still replicates with it/)
  expect(await untilCounting(second)).toMatchObject({ surprises: 0 })
})

it('completes the failover after the fencer is killed between power-off and confirmation', async () => {
  writeFileSync(pidFile(second), `${fencer.pid} ${second.pid}`)
  await hang(second)
  await expect.poll(() => second.pid).toBeUndefined()
  await untilShown(`node show ${second.name}`, /Not fenced: +no fencer is connected/)
  expect(await first.ok('drbdadm role root')).toMatch(/^Secondary/)

  // The process IDs may be reused.
  writeFileSync(pidFile(second), '')
  await runFencer()
  await expectFailover(second, first)
})

it('does not restart the guest on a stale replica after its sole copy is confirmed off', async () => {
  // The process ID may be reused.
  writeFileSync(pidFile(first), '')
  await first.powerCut()
  await second.boot()
  await cluster.startAgent(second.name)
  await cluster.untilNode(second.name, 'ONLINE')
  await cluster.untilNode(first.name, 'OFFLINE')
  await ask(`node confirm-off ${first.name}`)

  await untilShown('vm show web', new RegExp(`${first.name} may have writes`))
  await second.ok('! pgrep qemu-system && drbdadm role root | grep ^Secondary')
})
