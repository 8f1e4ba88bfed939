/** Grouping, retries and queue limits of notifications, on a fake clock with a fake sender. */
import { seededRng } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import { collectFindings } from '../../coordinator/src/api/index.ts'
import {
  type Delivery,
  startNotifier,
} from '../../coordinator/src/telemetry/notifications/index.ts'
import { startCluster } from './cluster.ts'

const url = 'https://hooks.invalid/keelson'

function offline(...nodes: string[]) {
  const subjects = nodes.map((node) => `node/${node}`)
  const texts = { summary: `${nodes} offline`, effect: '', command: '' }
  return { ...texts, reason: 'HostOffline', urgency: 'Now' as const, subjects, count: nodes.length }
}

/** The test sets the problems of nodes. The host "hangs" never responds. */
async function setUp(spec: object = {}) {
  const cluster = await startCluster({ nodeCount: 1 })
  const world = { problems: [] as ReturnType<typeof offline>[], isDown: false, retryAfterMs: 0 }
  const attempts: Delivery[] = []
  const received: Delivery['message'][] = []
  const notifier = startNotifier({
    clock: cluster.clock,
    rng: seededRng(2),
    leader: cluster.term,
    async findings(term) {
      const times = { now: cluster.clock.now(), caExpiresAt: Date.UTC(2100, 0) }
      return [...world.problems, ...collectFindings(term, await term.store.status(), times)]
    },
    async send(delivery, signal) {
      if (delivery.spec.url.includes('hangs')) {
        await new Promise((_, reject) => signal.addEventListener('abort', reject))
      }

      attempts.push(delivery)
      if (!world.isDown) received.push(delivery.message)

      const { isDown, retryAfterMs } = world
      return { isDelivered: !isDown, error: isDown ? 'connection refused' : '', retryAfterMs }
    },
    onError: (error) => cluster.problems.push(error.message),
  })

  onTestFinished(async () => {
    await notifier.stop()
    await cluster[Symbol.asyncDispose]()
  })

  const create = (name: string, own: object) =>
    cluster.call('CreateNotificationTarget', {
      name,
      spec: { url, urgentOnly: true, groupSeconds: 4, ...own },
    })

  await create('ops', spec)
  return {
    attempts,
    cluster,
    create,
    received,
    world,
    status: () => cluster.state.table('notificationTarget').get('ops')!.status,
    async setOffline(nodes: string[], seconds = 10) {
      world.problems = nodes.length > 0 ? [offline(...nodes)] : []
      await cluster.wait(seconds)
    },
    summaries: () =>
      received.map(
        ({ changes }) => changes!.opened[0]?.summary ?? `over: ${changes!.resolved[0]!.summary}`,
      ),
  }
}

it('sends one message for a burst of node failures, and one for each return and each further failure', async () => {
  const { setOffline, summaries } = await setUp()
  await setOffline(['brief'], 2)
  await setOffline([])
  await setOffline(['a'], 2)
  for (const nodes of [['a', 'b'], ['a'], ['a', 'b'], ['c'], []]) await setOffline(nodes)
  expect(summaries()).toEqual([
    'a,b offline',
    'over: a,b offline',
    'a,b offline',
    'c offline',
    'over: c offline',
  ])
})

it('sends a message even if a burst of node failures never pauses', async () => {
  const { received, setOffline } = await setUp()
  for (let step = 0; step < 9; step++) await setOffline([`n${step}`], 2)
  expect(received).toHaveLength(1)
})

it('retries a message with the same ID after a leader change, and does not send it again after that', async () => {
  const { attempts, cluster, setOffline, status, summaries, world } = await setUp()
  world.isDown = true
  await setOffline(['a'])
  expect(await cluster.findings()).toContainEqual(
    expect.objectContaining({ reason: 'NotificationFailing', effect: 'connection refused' }),
  )
  world.isDown = false

  for (let change = 0; change < 2; change++) {
    await cluster.failOver()
    await cluster.wait(10)
  }

  expect(summaries()).toEqual(['a offline'])
  expect(new Set(attempts.map(({ message }) => message.id)).size).toBe(1)
  expect(status()).toMatchObject({ error: '', queued: 0 })
})

it('drops the oldest messages from a full queue, and reports that messages were dropped', async () => {
  const { cluster, received, setOffline, status, summaries, world } = await setUp()
  world.isDown = true

  const nodes = Array.from({ length: 23 }, (_, index) => `n${index}`)
  for (const node of nodes) await setOffline([node], 8)
  expect(status()).toMatchObject({ queued: 20, dropped: 3 })
  world.isDown = false
  await cluster.call('SetNotificationTargetSecrets', { name: 'ops', secretPath: '/corrected' })
  await cluster.wait(25)
  expect(summaries()).toEqual(nodes.slice(3).map((node) => `${node} offline`))
  expect(received[0]!.droppedMessages).toBe(3)
})

it('reports a resolved problem in a later notification if the original message was dropped from a full queue', async () => {
  const { cluster, received, setOffline, world } = await setUp()
  world.problems = [{ ...offline('a'), reason: 'PoolFull' }]
  await cluster.wait(10)

  world.isDown = true
  for (let index = 0; index < 22; index++) await setOffline([`n${index}`], 8)
  world.isDown = false
  await cluster.call('SetNotificationTargetSecrets', { name: 'ops', secretPath: '/corrected' })
  await cluster.wait(5)

  expect(received[1]).toMatchObject({
    droppedMessages: 2,
    changes: {
      resolved: [{ subjects: ['node/n1'] }, { subjects: ['node/n0'] }, { reason: 'PoolFull' }],
    },
  })
})

it("a receiver's Retry-After delay survives a leader change, is capped at an hour, and ends when the target is updated", async () => {
  const { attempts, cluster, setOffline, status, summaries, world } = await setUp()
  Object.assign(world, { isDown: true, retryAfterMs: 60_000 })
  await setOffline(['a'])
  await cluster.failOver()
  await cluster.wait(30)
  expect(attempts).toHaveLength(1)

  world.retryAfterMs = 86_400_000
  await cluster.wait(35)
  expect(attempts).toHaveLength(2)
  expect(status().retryAt).toBeLessThanOrEqual(cluster.clock.now() + 3_600_000)

  Object.assign(world, { isDown: false, retryAfterMs: 0 })
  await cluster.call('SetNotificationTargetSecrets', { name: 'ops', secretPath: '/other' })
  await cluster.wait(5)
  expect(summaries()).toEqual(['a offline'])
  expect(status().retryAt).toBeUndefined()
})

it('a receiver that hangs does not delay notifications to other receivers', async () => {
  const { create, setOffline, summaries } = await setUp()
  await create('hangs', { url: 'https://hangs.invalid', groupSeconds: 1 })
  await setOffline(['a'])
  await setOffline([])
  expect(summaries()).toEqual(['a offline', 'over: a offline'])
})

it('sends only heartbeats to a heartbeat target', async () => {
  const { received, setOffline } = await setUp({ heartbeatSeconds: 10 })
  await setOffline(['a'], 35)
  expect(received.map(({ type }) => type)).toEqual(Array(3).fill('cluster.heartbeat'))
})

it("a notification target with a reused name inherits neither the old target's secrets nor its messages", async () => {
  const { attempts, cluster, create, setOffline, summaries, world } = await setUp()
  await cluster.call('SetNotificationTargetSecrets', { name: 'ops', secretPath: '/token' })
  world.isDown = true
  await setOffline(['a'])
  await cluster.call('DeleteNotificationTarget', { name: 'ops' })
  await create('ops', {})
  world.isDown = false
  await setOffline(['b'])
  expect(summaries()).toEqual(['b offline'])
  expect(attempts.at(-1)!.secrets).toEqual({})
})

it('refuses an invalid notification target without quoting its spec in the error', async () => {
  const { create } = await setUp()
  const mail = {
    url: 'smtp://mail.invalid',
    sender: 'a@example.com',
    recipients: ['b@example.com'],
  }

  const cases = [
    [{ url: 'ftp://hooks.invalid' }, 'spec.url: must be an http, https, smtp or smtps URL'],
    [{ url: 'https://me:hunter2@hooks.invalid' }, /^spec.url: must not contain credentials$/],
    [{ heartbeatSeconds: 1 }, 'spec.heartbeat_seconds'],
    [{ format: 'NOTIFICATION_FORMAT_PAGERDUTY', heartbeatSeconds: 60 }, 'takes no heartbeats'],
    [{ ...mail, format: 'NOTIFICATION_FORMAT_SLACK' }, 'spec.format'],
    [{ sender: mail.sender }, 'apply only to e-mail'],
    [{ ...mail, recipients: [] }, 'spec.recipients'],
    [{ ...mail, recipients: ['b@example.com\r\nBcc: c@example.com'] }, 'spec.recipients[0]'],
    [{ ...mail, username: 'me', plaintext: true }, 'never sent without TLS'],
  ] as const

  for (const [spec, error] of cases) await expect(create('bad', spec)).rejects.toThrow(error)
})
