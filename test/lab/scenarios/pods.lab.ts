/**
 * PostgreSQL in a pod with a replicated volume, on real hosts: the kubelet, containerd and the
 * agent of each, with a control plane outside. Whatever happens to hosts, every row that was
 * confirmed to a client is there.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type ControlPlane, startControlPlane } from '../../kubernetes/control-plane.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { FOR_PODS, KUBELET_LOG, POD_VOLUMES, startKubelet } from '../kubelet.ts'
import { startLayer } from '../kubernetes-layer.ts'
import { DATABASE, isServing, PORT, readRows, writeRows } from './database.ts'

const POD = '/api/v1/namespaces/default/pods/db-0'
const CLAIM = '/api/v1/namespaces/default/persistentvolumeclaims/data-db-0'
const EVENTS = '/api/v1/namespaces/default/events'

describe('a database on a replicated volume', () => {
  const started = new AsyncDisposableStack()
  let lab: Lab
  let cluster: LabCluster
  let kubernetes: ControlPlane

  /** Where the pod runs. */
  let user: LabHost

  /** All rows that were confirmed before the database last went away. */
  const confirmed: string[] = []
  let writing = Promise.resolve<string[]>([])

  beforeAll(async () => {
    lab = started.use(
      await startLab({ name: 'pods', hosts: 2, image: 'kubelet', openPorts: [PORT] }),
    )
    kubernetes = started.use(await startControlPlane())
    cluster = started.use(await startLabCluster(lab, { agentFlags: FOR_PODS }))
    started.use(await startLayer(kubernetes, cluster))

    for (const host of lab.hosts) {
      const pool = ['pool', 'create', 'fast', '--node', host.name, '--kind', 'LVM_THIN']
      await cluster.ask(...pool, '--disks', host.disk('d1'), '--timeout', '5m')
      await startKubelet(host, kubernetes)
    }
  })
  afterAll(() => started.disposeAsync())

  const other = () => lab.hosts.find((host) => host !== user)!
  const get = async (path: string) => (await kubernetes.ask('GET', path)).body

  /** Waits until a client writes again; the pod must be on `host` if there is one. */
  const untilItWrites = async (host?: LabHost) => {
    const placeOf = async () => {
      const { metadata, spec, status } = await get(POD)
      return status?.phase === 'Running' && !metadata.deletionTimestamp ? spec.nodeName : undefined
    }

    await expect.poll(placeOf).toMatch(host?.name ?? /^n/)
    user = lab.host(await placeOf())
    await expect.poll(() => isServing(user)).toBe(true)
    confirmed.push(...(await writing))
    writing = writeRows(user)

    const count = async () => (await readRows(user)).length
    await expect.poll(count).toBeGreaterThan(confirmed.length + 50)
  }

  const expectEveryRow = async () => {
    expect(confirmed.length).toBeGreaterThan(50)
    const kept = new Set(await readRows(user))
    expect(confirmed.filter((row) => !kept.has(row))).toEqual([])
  }

  it('gets the volume on the node where its pod runs', async () => {
    await kubernetes.apply(DATABASE)
    await untilItWrites()
    expect(await user.ok(`findmnt -no SOURCE,FSTYPE ${POD_VOLUMES}`)).toMatch(
      /^\/dev\/drbd\d+ +ext4/,
    )
  })

  it('has its volume expanded while it writes', async () => {
    const resources = { requests: { storage: '512Mi' } }
    await kubernetes.ask('PATCH', CLAIM, { spec: { resources } })
    await user.waitFor(`test $(df -m --output=size ${POD_VOLUMES} | tail -n 1) -gt 400`)
  })

  it('keeps its rows on another node, although the agent died after mounting the volume', async () => {
    await cluster.stopAgent(user.name, 'KILL')
    await cluster.startAgent(user.name)
    await kubernetes.kubectl('cordon', user.name)
    await kubernetes.ask('DELETE', POD)

    const left = user
    await untilItWrites(other())
    await expectEveryRow()
    expect((await left.sh(`grep kubernetes /proc/mounts`)).stdout).toBe('')
    await kubernetes.kubectl('uncordon', left.name)
  })

  it('waits after its node loses power, until the node is confirmed off', async () => {
    const lost = user
    await lost.powerCut()

    const events = async () => JSON.stringify(await get(EVENTS))
    await expect.poll(events).toContain(`keelson node confirm-off ${lost.name}`)

    const { volumeName } = (await get(CLAIM)).spec
    const careless = await cluster.run('volume', 'attach', volumeName, '--node', other().name)
    expect(careless.stderr).toContain(`last used on ${lost.name}`)
    await cluster.ask('node', 'confirm-off', lost.name)
    await untilItWrites(other())
    await expectEveryRow()
  })

  it("writes nothing to the node's own disk when the kubelet starts before the agents", async () => {
    await Promise.all(lab.hosts.map((host) => host.powerCut()))
    await Promise.all(lab.hosts.map((host) => host.boot()))
    await startKubelet(user, kubernetes)
    await user.waitFor(`grep 'csi.keelson.io not found' ${KUBELET_LOG}`)
    await Promise.all(lab.hosts.map(({ name }) => cluster.startAgent(name)))
    await untilItWrites(user)
    await expectEveryRow()

    // The bind mount reveals any files beneath the mount points, on the node's own disk.
    expect(await user.ok(`mount --bind / /mnt && find /mnt${POD_VOLUMES} -mindepth 1`)).toBe('')
  })
})
