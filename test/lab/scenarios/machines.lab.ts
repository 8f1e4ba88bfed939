/**
 * A guest that moves back and forth over real DRBD while something fails, at a moment that chance
 * picks. Afterwards one host runs it, that one alone may write, and nothing that it wrote is lost.
 * FAULTS says how many, SEED which.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { seededRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import type { LabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { createCounterVolume, readCounter, startVmCluster, VM_NODES } from './counter.ts'

const ROUNDS = Number(process.env.FAULTS ?? 50)
const rng = seededRng(Number(process.env.SEED ?? 1))
const LONG = { timeout: 400_000, interval: 1_000 }

describe('a VM on a two-node cluster with DRBD', () => {
  const started = new AsyncDisposableStack()
  let lab: Lab
  let cluster: LabCluster
  let counted = 0
  let moveMs = 0
  const ask = askerOf((...args) => cluster.run(...args))

  beforeAll(async () => {
    lab = started.use(await startLab({ ...VM_NODES, name: 'machines', hosts: 2 }))
    cluster = started.use(await startVmCluster(lab))
    await createCounterVolume(cluster)
    await ask('vm create web --cpu 1 --memory 16MiB --volume root')
  })
  afterAll(() => started.disposeAsync())

  /** What a host has of machine and volume, as its own tools say. */
  const factsOf = (host: LabHost) =>
    host.ok(`
      echo guests $(pgrep -c qemu-system) \
        $(drbdadm role root | cut -d/ -f1) $(for of in cstate dstate; do drbdadm $of root; done) \
        $(drbdsetup show root | grep -c 'allow-two-primaries.*yes')`)

  /** Waits until all is calm and holds it to the promises; returns who runs it, and the other. */
  async function settled(): Promise<readonly [LabHost, LabHost]> {
    const all = () => Promise.all(lab.hosts.map(factsOf)).then((facts) => facts.toSorted(), String)
    await expect
      .poll(async () => [(await ask('vm show web')).virtualMachine.status.phase, await all()], LONG)
      .toEqual([
        'VIRTUAL_MACHINE_PHASE_RUNNING',
        [
          'guests 0 Secondary Connected UpToDate/UpToDate 0',
          'guests 1 Primary Connected UpToDate/UpToDate 0',
        ],
      ])

    const { node } = await untilPhase(ask, 'web', 'RUNNING')
    const host = lab.host(node)

    const read = async () => {
      const { count, surprises } = await readCounter(host)
      expect({ surprises, isBack: count < counted }).toEqual({ surprises: 0, isBack: false })
      counted = count
      return counted
    }

    for (const first = await read(); (await read()) === first;) await delay(1_000)

    // The other node's agent may still be reconnecting, or have yet to report the VM's removal.
    const target = lab.hosts.find((other) => other !== host)!
    const dryRun = () => cluster.run('vm', 'migrate', 'web', '--to', target.name, '--dry-run')
    await expect.poll(dryRun, LONG).toMatchObject({ code: 0 })

    return [host, target]
  }

  const killAgent = async ({ name }: LabHost) => {
    await cluster.stopAgent(name, 'KILL')
    await cluster.startAgent(name)
  }

  const killLibvirt = (host: LabHost) =>
    host.ok('pkill -9 -x libvirtd; while pgrep -x libvirtd; do sleep 0.2; done; libvirtd --daemon')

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

  it('live-migrates to the other node', async () => {
    for (let round = 0; round < 2; round++) {
      const [, to] = await settled()
      const before = await untilPhase(ask, 'web', 'RUNNING')
      const begin = Date.now()
      const { virtualMachine } = await ask(`vm migrate web --to ${to.name} --timeout 5m`)
      moveMs = Date.now() - begin
      expect(virtualMachine.status).toMatchObject({ node: to.name, startedAt: before.startedAt })
    }

    await settled()
  })

  it.each(chosen.map(([, name]) => [name, Math.floor(rng.next() * 100)] as const))(
    'runs on one node after %s at %i percent of a migration',
    async (name, percent) => {
      const [from, to] = await settled()
      const { operation } = await ask(`vm migrate web --to ${to.name} --no-wait`)
      await delay((moveMs * percent) / 100)
      await faults[name]!(from, to, operation)
      await cluster.run('operation', 'wait', operation, '--timeout', '6m')
      await settled()
    },
  )
})
