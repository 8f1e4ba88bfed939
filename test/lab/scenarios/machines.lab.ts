/**
 * A guest that moves back and forth over real DRBD while something fails, at a moment that chance
 * picks. Afterwards one host runs it, that one alone may write, and nothing that it wrote is lost.
 * FAULTS says how many, SEED which.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { seededRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'

const ROUNDS = Number(process.env.FAULTS ?? 50)
const rng = seededRng(Number(process.env.SEED ?? 1))
const DEVICE = '/run/keelson/volumes/root'
const LONG = { timeout: 400_000, interval: 1_000 }

describe('a guest on two hosts with DRBD', () => {
  const started = new AsyncDisposableStack()
  let lab: Lab
  let cluster: LabCluster
  let counted = 0
  let moveMs = 0
  const ask = askerOf((...args) => cluster.run(...args))

  beforeAll(async () => {
    // A host keeps 1 GiB and a processor for itself.
    const size = { memoryMiB: 2048, shape: () => ['-smp', '2'] }
    lab = started.use(await startLab({ name: 'machines', image: 'machines', hosts: 2, ...size }))
    const agentFlags = ['--label', 'machine.keelson.io/emulation=true']
    cluster = started.use(await startLabCluster(lab, { agentFlags }))
    for (const host of lab.hosts) {
      const { name } = host
      await ask(
        `pool create main --node ${name} --kind LVM_THIN --disks ${host.disk('d1')} --timeout 5m`,
      )
      const capabilities = async () => (await ask(`node show ${name}`)).node.status.capabilities
      await vi.waitUntil(async () => (await capabilities()).includes('machine'), LONG)
    }
    await ask('volume create root --size 16MiB --replicas 2 --timeout 5m')
    await ask('volume attach root --node n1 --timeout 5m')
    const write = `dd of=${DEVICE} bs=64K iflag=fullblock conv=sync,fsync`
    await lab.host('n1').ok(write, { input: assemble(lab.directory) })
    await ask('volume detach root --timeout 5m')
    await ask('vm create web --cpu 1 --memory 16MiB --volume root')
  })
  afterAll(() => started.disposeAsync())

  /** What a host has of machine and volume, as its own tools say. */
  const factsOf = (host: LabHost) =>
    host.ok(`
      echo guests $(pgrep -c qemu-system) \
        $(for of in role cstate dstate; do drbdadm $of root; done) \
        $(drbdsetup show root | grep -c 'allow-two-primaries.*yes')`)

  /** Waits until all is calm and holds it to the promises; returns who runs it, and the other. */
  async function settled(): Promise<readonly [LabHost, LabHost]> {
    const all = () => Promise.all(lab.hosts.map(factsOf)).then((facts) => facts.toSorted(), String)
    await expect
      .poll(async () => [(await ask('vm show web')).virtualMachine.status.phase, await all()], LONG)
      .toEqual([
        'VIRTUAL_MACHINE_PHASE_RUNNING',
        [
          'guests 0 Secondary/Primary Connected UpToDate/UpToDate 0',
          'guests 1 Primary/Secondary Connected UpToDate/UpToDate 0',
        ],
      ])
    const { node } = await untilPhase(ask, 'web', 'RUNNING')
    const host = lab.host(node)
    const read = async () => {
      const sector = `dd if=${DEVICE} bs=512 skip=1 count=1 iflag=direct status=none`
      const [count = 0, surprises] = (await host.ok(`echo $(${sector} | od -An -tu4 -N8)`)).split(
        ' ',
      )
      expect({ surprises, isBack: Number(count) < counted }).toEqual({
        surprises: '0',
        isBack: false,
      })
      counted = Number(count)
      return counted
    }
    for (const first = await read(); (await read()) === first; ) await delay(1_000)
    return [host, lab.hosts.find((other) => other !== host)!]
  }

  const killAgent = async ({ name }: LabHost) => {
    await cluster.stopAgent(name, 'KILL')
    await cluster.startAgent(name)
  }
  const killLibvirt = (host: LabHost) =>
    host.ok('pkill -9 -x libvirtd; while pgrep -x libvirtd; do sleep 0.2; done; /etc/rc.local')
  const killGuest = (host: LabHost) => host.sh('pkill -9 qemu-system')
  const cutPower = async (host: LabHost) => {
    await host.powerCut()
    await host.boot()
    await cluster.startAgent(host.name)
  }
  /** Long enough for everybody to notice. */
  const forAWhile = async (set: (isUp: boolean) => unknown) => {
    await set(false)
    await delay(20_000)
    await set(true)
  }
  type Fault = (from: LabHost, to: LabHost, operation: string) => Promise<unknown>
  const faults: Readonly<Record<string, Fault>> = {
    'the old agent is killed': killAgent,
    'the new agent is killed': (_, to) => killAgent(to),
    'the old libvirt is killed': killLibvirt,
    'the new libvirt is killed': (_, to) => killLibvirt(to),
    'the old QEMU is killed': killGuest,
    'the new QEMU is killed': (_, to) => killGuest(to),
    'the move is cancelled': (_, __, operation) => cluster.run('operation', 'cancel', operation),
    'the coordinator is killed': () =>
      cluster.coordinator.stop('SIGKILL').then(cluster.startCoordinator),
    'the hosts lose each other': () => forAWhile((isUp) => lab[isUp ? 'heal' : 'cut']('n1', 'n2')),
    'the old host loses the coordinator': (from) => forAWhile(from.setControlLink),
    'the new host loses the coordinator': (_, to) => forAWhile(to.setControlLink),
    'the old host loses power': cutPower,
    'the new host loses power': (_, to) => cutPower(to),
  }
  // Each has its turn before one comes again.
  const shuffled = () =>
    Object.keys(faults)
      .map((name) => [rng.next(), name] as const)
      .sort(([a], [b]) => a - b)
  const chosen = Array.from({ length: ROUNDS }, shuffled).flat().slice(0, ROUNDS)

  it('moves while it runs', async () => {
    for (let round = 0; round < 2; round++) {
      const [, to] = await settled()
      const before = await untilPhase(ask, 'web', 'RUNNING')
      const begin = Date.now()
      const { virtualMachine } = await ask(`vm move web --to ${to.name} --timeout 5m`)
      moveMs = Date.now() - begin
      expect(virtualMachine.status).toMatchObject({ node: to.name, startedAt: before.startedAt })
    }
    await settled()
  })

  it.each(chosen.map(([, name]) => [name, Math.floor(rng.next() * 100)] as const))(
    'is on one host after %s at %i percent of a move',
    async (name, percent) => {
      const [from, to] = await settled()
      const { operation } = await ask(`vm move web --to ${to.name} --no-wait`)
      await delay((moveMs * percent) / 100)
      await faults[name]!(from, to, operation)
      await cluster.run('operation', 'wait', operation, '--timeout', '6m')
      await settled()
    },
  )
})

/** The first sector of the guest's disk. */
function assemble(directory: string): Buffer {
  const [object, sector] = [join(directory, 'counter.o'), join(directory, 'counter')]
  execFileSync('as', ['--32', '-o', object, join(import.meta.dirname, 'counter.s')])
  execFileSync('objcopy', ['-O', 'binary', '-j', '.text', object, sector])
  return readFileSync(sector)
}
