import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import type { KubeObject, KubeRequest } from '../api-server/index.ts'
import { acquireLease, type Leadership } from './lease.ts'

/** Starts candidates "a" and "b" together, on an API server with optimistic concurrency. */
async function startElection() {
  const clock = createFakeClock()
  const stop = new AbortController()
  const leaders = new Map<string, Leadership>()
  const faults = new Map<string, () => Promise<never>>()
  const server: { lease?: KubeObject; version: number } = { version: 0 }

  async function serve({ body, method }: KubeRequest): Promise<unknown> {
    if (method !== 'POST' && !server.lease) throw new KeelsonError('NOT_FOUND', 'no lease')
    if (!method) return server.lease

    const lease = body as KubeObject
    if (lease.metadata.resourceVersion !== server.lease?.metadata.resourceVersion) {
      throw new KeelsonError(method === 'POST' ? 'ALREADY_EXISTS' : 'ABORTED', 'conflict')
    }

    server.lease = { ...lease, metadata: { name: 'layer', resourceVersion: `${++server.version}` } }
    return server.lease
  }

  async function campaign(identity: string): Promise<void> {
    const connection = { ask: (asked: KubeRequest) => faults.get(identity)?.() ?? serve(asked) }
    const candidate = { clock, connection, identity, lease: 'system/layer', onError() {} }
    const leadership = await acquireLease(candidate, stop.signal)
    if (!leadership) return

    leaders.set(identity, leadership)
    await leadership.lost
    leaders.delete(identity)
  }

  /** The sets of leaders that follow each other while time passes. */
  async function observe(seconds: number): Promise<string[]> {
    const history: string[] = []
    for (let step = 0; step < seconds * 2; step++) {
      await clock.advance(500)
      const names = [...leaders.keys()].join('+')
      if (history.at(-1) !== names) history.push(names)
    }

    return history
  }

  const [, standby] = ['a', 'b'].map(campaign)
  await clock.advance(3_000)
  return { clock, faults, leaders, observe, server, standby, stop }
}

const refuse = () => Promise.reject(new KeelsonError('UNAVAILABLE', 'no route'))
const hang = () => new Promise<never>(() => undefined)

it('the leader keeps its Lease through a short API server outage and a clock jump', async () => {
  const { clock, faults, observe } = await startElection()
  faults.set('a', refuse)
  clock.set(3_600_000)
  expect(await observe(6)).toEqual(['a'])
  faults.clear()
  expect(await observe(40)).toEqual(['a'])
})

it.each([
  ['fail', refuse],
  ['hang', hang],
])(
  "when the leader's API requests %s, the leader steps down before the standby takes over",
  async (_, fault) => {
    const { faults, observe } = await startElection()
    faults.set('a', fault)
    expect(await observe(20)).toEqual(['a', '', 'b'])
  },
)

it('there are never two leaders at once, even if the Lease object is deleted', async () => {
  const { faults, observe, server } = await startElection()
  faults.set('a', refuse)
  delete server.lease
  expect(await observe(20)).toEqual(['a', '', 'b'])
})

it('the standby acquires the Lease at its next attempt after the leader releases it', async () => {
  const { leaders, observe } = await startElection()
  await leaders.get('a')!.release()
  leaders.delete('a')
  expect(await observe(2)).toEqual(['', 'b'])
})

it('a standby stops trying to acquire the Lease when it is shut down', async () => {
  const { leaders, standby, stop } = await startElection()
  stop.abort()
  await standby
  expect([...leaders.keys()]).toEqual(['a'])
})
