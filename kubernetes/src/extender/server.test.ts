import { Node, NodePhase, ReplicaPhase, ReplicaRole, Volume } from '@keelson/shared/api'
import { DRIVER } from '@keelson/shared/csi'
import { freePort } from '@keelson/shared/testing'
import { afterAll, expect, it } from 'vitest'
import { serveScheduler } from './server.ts'

const stop = new AbortController()
afterAll(() => stop.abort())

const replica = {
  node: 'host-1',
  role: ReplicaRole.REPLICA_ROLE_DISKFUL,
  phase: ReplicaPhase.REPLICA_PHASE_READY,
}

const db = Volume.fromPartial({ meta: { name: 'db' }, status: { replicas: [replica] } })
const online = Node.fromPartial({ status: { phase: NodePhase.NODE_PHASE_ONLINE } })
const claimed = {
  claims: new Map([['acme/data', { metadata: { name: 'data' }, spec: { volumeName: 'pv' } }]]),
  persistentVolumes: new Map([
    ['pv', { metadata: { name: 'pv' }, spec: { csi: { driver: DRIVER, volumeHandle: 'db' } } }],
  ]),
  volumes: new Map([['db', db]]),
}

it("the scheduler extender waits until its cache is loaded, then answers for the nodes in the scheduler's request", async () => {
  const port = await freePort()
  const { promise: listed, resolve } = Promise.withResolvers<void>()
  const picture = {
    claimed: () => claimed,
    listed,
    hosts: () => new Map([['host-1', online]]),
    classes: () => new Map(),
    hostOf: (node: string) => node.replace('node', 'host'),
  }

  await serveScheduler(port, picture, stop.signal)

  const ask = async (path: string, claimName: string): Promise<unknown> => {
    const volumes = [{ name: 'a', persistentVolumeClaim: { claimName } }]
    const pod = { metadata: { name: 'web', namespace: 'acme' }, spec: { volumes } }
    const body = JSON.stringify({ Pod: pod, NodeNames: ['node-1', 'node-2'] })
    return (await fetch(`http://127.0.0.1:${port}/${path}`, { method: 'POST', body })).json()
  }

  let isAnswered = false
  const early = ask('prioritize', 'data').finally(() => {
    isAnswered = true
  })

  expect(await ask('else', 'data')).toEqual({ Error: 'unknown path; use /filter or /prioritize' })
  expect(isAnswered).toBe(false)
  resolve()
  expect(await early).toEqual([
    { Host: 'node-1', Score: 10 },
    { Host: 'node-2', Score: 0 },
  ])
  expect(await ask('filter', 'data')).toEqual({
    NodeNames: ['node-1'],
    FailedNodes: { 'node-2': expect.stringContaining('host-2 has no Keelson agent') },
  })
  expect(await ask('filter', 'other')).toEqual({
    NodeNames: ['node-1', 'node-2'],
    FailedNodes: {},
  })
})
