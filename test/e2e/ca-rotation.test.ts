/** CA rotation through the real programs: three coordinators, under load, with a leader killed. */

import { copyFile } from 'node:fs/promises'
import { CaStage } from '@keelson/shared/api'
import { type Services, servicesOf } from '@keelson/shared/client'
import { isCode } from '@keelson/shared/errors'
import { createChannel } from '@keelson/shared/grpc'
import { bundleFingerprints } from '@keelson/shared/pki'
import { sleep, systemClock } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { createCluster } from '../programs/cluster.ts'
import { access, type Program, until } from '../programs/index.ts'
import { execute } from './cluster.ts'

const NODES = 6

async function connect(servers: readonly string[], context: string): Promise<Services> {
  const { authority, token } = await access(context)
  const channel = createChannel({ servers, authorityPem: authority, token })
  onTestFinished(() => channel.close())
  return servicesOf({ channel, onInterruption: () => undefined, timeoutMs: 120_000 })
}

/** For a call that may meet a leader change. */
function unlessUnavailable<T>(call: Promise<T>): Promise<T | undefined> {
  return call.catch((error) => {
    if (!isCode(error, 'UNAVAILABLE')) throw error
    return undefined
  })
}

/** Creates storage classes until it is stopped. */
function startLoad({ storageClasses }: Services, prefix: string) {
  const acknowledged: string[] = []
  let isStopped = false

  const create = async () => {
    for (let index = 0; !isStopped; index++) {
      const name = `${prefix}-${index}`
      const call = storageClasses.createStorageClass({ name, spec: { replicas: 1 } })
      if (await unlessUnavailable(call)) acknowledged.push(name)

      await sleep(systemClock, 50)
    }
  }

  const ended = create()
  ended.catch(() => undefined)

  /** Waits for one more success, and returns the acknowledged names. */
  return async (): Promise<readonly string[]> => {
    const { length } = acknowledged
    await Promise.race([ended, until('a write', () => acknowledged[length])])
    isStopped = true
    await ended
    return acknowledged
  }
}

it('rotates the CA under load, with no change lost and no node offline', async () => {
  await using etcd = await startEtcd()
  await using cluster = await createCluster({
    coordinators: 3,
    etcd: [etcd.endpoint],
    flags: ['--spread-from=0'],
    checksInvariants: false,
  })
  const { config, path, servers } = cluster
  const contexts = ['config.yaml', '1.yaml', '2.yaml']
  const serve = (index: number, context = contexts[index]!): Program =>
    cluster.startCoordinator(index, `--cli-context=${path(context)}`)

  const coordinators = [serve(0)]
  await cluster.untilServing()
  coordinators.push(serve(1), serve(2))
  await Promise.all([access(path('1.yaml')), access(path('2.yaml'))])
  for (const copy of ['user.yaml', 'stale.yaml']) await copyFile(config, path(copy))
  const keelson = (...args: string[]) =>
    execute('keelson', [...args, '--timeout', '2m'], { KEELSON_CONFIG: path('user.yaml') })

  const trustedBy = async (context: string) =>
    bundleFingerprints((await access(path(context))).authority)

  let api = await connect(servers, path('user.yaml'))
  const agents = cluster.startSimulatedNodes(NODES)
  const allNodesSeen = (since = Date.now()) =>
    until('all nodes', async () => {
      const { nodes = [] } = (await unlessUnavailable(api.nodes.listNodes())) ?? {}
      return nodes.filter(({ status }) => Number(status?.lastSeenAt) > since)[NODES - 1]
    })

  const leaderIndex = async () =>
    servers.indexOf((await api.cluster.getClusterStatus()).status!.leader)

  await allNodesSeen()

  // This client knows only the old CA. The agents pause so that the kill falls in the first stage.
  const stopOldLoad = startLoad(api, 'old')
  const first = await leaderIndex()
  agents.setPaused(true)

  await expect(api.cluster.rotateCa()).rejects.toThrow('needs a new key for the state archive')
  expect((await api.cluster.getCaStatus()).status!.next).toBeUndefined()

  const started = (await api.cluster.rotateCa({ archiveSecret: 'ab'.repeat(32) })).status!
  await coordinators[first]!.stop('SIGKILL')
  agents.setPaused(false)
  expect(started.stage).toBe(CaStage.CA_STAGE_TRUSTING)
  expect(started.pendingNodes).toHaveLength(NODES)

  const fingerprint = started.next!.fingerprint
  coordinators[first] = serve(first)
  await allNodesSeen()

  const { status } = (await keelson('cluster', 'ca', 'rotate', '-o', 'json')).json()
  expect(status).toMatchObject({ stage: 'CA_STAGE_REISSUING', next: { fingerprint } })
  expect(status.pendingNodes ?? []).toEqual([])
  expect(await trustedBy('user.yaml')).toEqual([started.current!.fingerprint, fingerprint])
  api = await connect(servers, path('user.yaml'))

  const stopNewLoad = startLoad(api, 'new')
  const acknowledged = [...(await stopOldLoad())]

  expect(await keelson('cluster', 'backup', 'create', path('backup'))).toMatchObject({ code: 0 })
  expect(await keelson('cluster', 'ca', 'retire')).toMatchObject({ code: 0 })

  for (const context of ['user.yaml', ...contexts]) {
    await expect.poll(() => trustedBy(context)).toEqual([fingerprint])
  }

  const second = await leaderIndex()
  const stale = await connect([servers[second]!], path('stale.yaml'))
  await expect(stale.cluster.getClusterStatus()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })

  // Another leader makes every node and standby connect under the new CA alone.
  await coordinators[second]!.stop('SIGKILL')
  await allNodesSeen()
  acknowledged.push(...(await stopNewLoad()))

  // A standby can still derive an admin token for a new context.
  serve(second, 'fresh.yaml')
  api = await connect(servers, path('fresh.yaml'))
  for (const name of acknowledged) await api.storageClasses.getStorageClass({ name })
  const { events } = await api.events.listEvents({ subjects: ['cluster', 'node'], pageSize: 1_000 })
  const reasons = events.map(({ reason }) => reason)
  expect(reasons).toContain('NodeOnline')
  expect(reasons.filter((reason) => /^(Ca[A-Z]|NodeOffline)/.test(reason)).sort()).toEqual([
    'CaRetired',
    'CaRotationStarted',
    'CaTrusted',
  ])
  expect((await api.cluster.verifyCluster()).violations).toEqual([])
})
