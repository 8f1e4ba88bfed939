/**
 * The first tutorial on three fresh servers with DRBD 9, followed by maintenance and failures while
 * the guest writes. Each test continues where the previous one ended.
 */
import { afterAll, beforeAll, describe, it } from 'vitest'
import { type FreshCluster, startFreshCluster } from '../fresh-cluster.ts'
import type { LabServer } from '../server-lab.ts'
import {
  cutAllPower,
  cutLeaderWithVm,
  rebootInMaintenance,
  rebootUnderVm,
  reinstallNode,
  untilRedundant,
} from './cluster-init-faults.ts'
import {
  applyFirewall,
  bridgeUplink,
  checkCluster,
  checkNat,
  checkPreflight,
  checkRepeat,
  createFirstVm,
  initCluster,
} from './cluster-init-setup.ts'
import { type GuestWriter, startWriter } from './cluster-init-writer.ts'
import { replaceCoordinator, shutDownAndStart } from './day-two-steps.ts'

const SLOW = { timeout: 3_600_000 }

let cluster: FreshCluster

beforeAll(async () => {
  cluster = await startFreshCluster('cluster-init')
}, SLOW.timeout)
afterAll(() => cluster?.[Symbol.asyncDispose]())

describe('the tutorial', SLOW, () => {
  it('reports all problems before any change', () => checkPreflight(cluster))

  it('sets up the cluster', async () => {
    await initCluster(cluster)
    await checkCluster(cluster)
  })

  it('ends by running a command in the first VM', () => createFirstVm(cluster))
  it('gives the guest outside access', () => checkNat(cluster))

  it("blocks the guest's access to its node even while firewall rules are being applied", async ({
    annotate,
  }) => {
    const outageSeconds = await applyFirewall(cluster)
    await annotate(`outside access returned after ${outageSeconds.toFixed(1)} s`)
  })

  it('changes nothing when repeated', () => checkRepeat(cluster))
})

describe('no acknowledged write is lost during', SLOW, () => {
  let writer: GuestWriter
  let failed: LabServer

  beforeAll(async () => {
    writer = startWriter(cluster)
    await untilRedundant(cluster)
  })
  afterAll(() => writer[Symbol.dispose]())

  it("a plain reboot of the VM's node", () => rebootUnderVm(cluster, writer))

  it.each(['n1', 'n2', 'n3'])('maintenance and a reboot of %s', (name) =>
    writer.keepsRunning(() => rebootInMaintenance(cluster, cluster.lab.host(name))),
  )

  it('a power cut of the node with the leader and the VM', async () => {
    failed = await cutLeaderWithVm(cluster, writer)
  })

  it('the reinstallation of the node that lost power', () =>
    writer.keepsRunning(() => reinstallNode(cluster, failed)))

  it("the replacement of the reinstalled node's coordinator", async () => {
    await writer.keepsRunning(() => replaceCoordinator(cluster, failed))
    await untilRedundant(cluster)
  })

  it('a power cut of all nodes', () => cutAllPower(cluster, writer))

  it('a shutdown and a cold start', async () => {
    await shutDownAndStart(cluster)
    await writer.verify()
  })

  it('the switch to a bridged uplink', () => writer.keepsRunning(() => bridgeUplink(cluster)))
})
