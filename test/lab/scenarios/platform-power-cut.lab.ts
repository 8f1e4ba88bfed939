/**
 * Three servers with DRBD 9 run both pods and libvirt VMs, and the one with the database and the VM
 * loses power. Emulated nodes are too slow for the two control planes, which run on this machine.
 */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type ControlPlane, startControlPlane } from '../../kubernetes/control-plane.ts'
import { askerOf } from '../../machines/life.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { FOR_PODS, POD_VOLUMES, startKubelet } from '../kubelet.ts'
import { startLayer } from '../kubernetes-layer.ts'
import { createCounterVolume, untilCounting, VM_NODES } from './counter.ts'
import { followCounter } from './counter-console.ts'
import { DATABASE, isServing, PORT, readRows, writeRows } from './database.ts'
import { isRedundant } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'

const NAMESPACE = '/api/v1/namespaces/default'
const CONSOLE_PORT = 2323
const SLOWLY = { interval: 5_000, timeout: 600_000 }

const started = new AsyncDisposableStack()
let lab: Lab
let cluster: LabCluster
let kubernetes: ControlPlane
let lost: LabHost
let databaseVolume: string
let confirmedRows: Promise<string[]>
let acknowledgedCount: number

const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))
const survivors = () => lab.hosts.filter((one) => one !== lost)
const get = async (path: string) => (await kubernetes.ask('GET', `${NAMESPACE}/${path}`)).body

beforeAll(async () => {
  const openPorts = [PORT, CONSOLE_PORT]
  lab = started.use(
    await startLab({ ...VM_NODES, name: 'platform-power-cut', image: 'platform', openPorts }),
  )

  const agentFlags = [...FOR_PODS, '--label', 'machine.keelson.io/emulation=true']

  // Emulated nodes miss heartbeats.
  const settings = ['node.offline-after=60s', 'vm.failover-after=90s']
  cluster = started.use(await startLabCluster(lab, { agentFlags, settings }))
  await createCounterVolume(cluster)
  await ask(`class create replicated --replicas 2 ${PATIENT}`)

  kubernetes = started.use(await startControlPlane())
  started.use(await startLayer(kubernetes, cluster))
  for (const host of lab.hosts) await startKubelet(host, kubernetes)
})
afterAll(() => started.disposeAsync())

/** Waits until the database serves on one of the hosts, and returns that host. */
async function untilDatabaseServes(hosts: readonly LabHost[]): Promise<LabHost> {
  const runningOn = async () => {
    const { spec, status } = await get('pods/db-0')
    return status?.phase === 'Running' ? spec.nodeName : undefined
  }

  await expect.poll(runningOn, SLOWLY).toBeOneOf(hosts.map(({ name }) => name))

  const host = lab.host(await runningOn())
  await expect.poll(() => isServing(host), SLOWLY).toBe(true)
  return host
}

/** The same for the VM. */
async function untilVmRuns(hosts: readonly LabHost[]): Promise<LabHost> {
  const runningOn = async () => {
    const { node, phase } = (await ask('vm show web')).virtualMachine.status
    return phase === 'VIRTUAL_MACHINE_PHASE_RUNNING' ? node : undefined
  }

  await expect.poll(runningOn, SLOWLY).toBeOneOf(hosts.map(({ name }) => name))

  return lab.host(await runningOn())
}

it('runs PostgreSQL on a DRBD volume beside a VM', async () => {
  await kubernetes.apply(DATABASE)
  lost = await untilDatabaseServes(lab.hosts)
  expect(await lost.ok(`findmnt -no SOURCE ${POD_VOLUMES}`)).toMatch(/^\/dev\/drbd/)
  databaseVolume = (await get('persistentvolumeclaims/data-db-0')).spec.volumeName

  // A VM that is pinned with --node would not fail over.
  for (const { name } of survivors()) await ask(`node cordon ${name}`)
  await ask('vm create web --cpu 1 --memory 16MiB --volume root')
  for (const { name } of survivors()) await ask(`node uncordon ${name}`)

  await untilCounting(await untilVmRuns([lost]))
})

it('cuts the power of the server that runs the database and the VM while both are writing', async () => {
  const lastCount = await followCounter(lost, CONSOLE_PORT)
  confirmedRows = writeRows(lost)
  await expect.poll(async () => (await readRows(lost)).length, SLOWLY).toBeGreaterThan(100)
  for (const name of ['root', databaseVolume]) await cluster.untilVolume(name, isRedundant)

  await lost.powerCut()
  acknowledgedCount = await lastCount()
  expect(acknowledgedCount).toBeGreaterThan(0)
})

it('restarts the VM on another server with every acknowledged write', async () => {
  const { bootCount, surprises } = await untilCounting(await untilVmRuns(survivors()))
  expect(surprises).toBe(0)
  expect(bootCount).toBeGreaterThanOrEqual(acknowledgedCount)
})

it('restarts the database on another server with every committed row', async () => {
  const host = await untilDatabaseServes(survivors())

  const [confirmed, kept] = [await confirmedRows, new Set(await readRows(host))]
  expect(confirmed.length).toBeGreaterThan(50)
  expect(confirmed.filter((row) => !kept.has(row))).toEqual([])

  void writeRows(host)
  await expect.poll(async () => (await readRows(host)).length, SLOWLY).toBeGreaterThan(kept.size)
})
