/** Notifications as the real ntfy server, from conda-forge, delivers them to a subscriber. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import type { Finding, NotificationTargetSpec } from '@keelson/shared/model'
import { freePort } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { sendNotification } from '../../coordinator/src/telemetry/notifications/send.ts'
import { start, until } from '../programs/index.ts'

const MARKUP = '{{.x}} *a* [b](c) ü😀'
const PROBLEM: Finding = {
  reason: 'HostOffline',
  urgency: 'Now',
  summary: MARKUP,
  effect: '',
  command: '',
  subjects: [],
  count: 1,
}

/** Returns a topic's URL. Without a configuration, ntfy contacts no other server. */
async function startNtfy(): Promise<string> {
  const prefix = execFileSync('test/kubernetes/programs/conda', ['ntfy=2.21'], { encoding: 'utf8' })
  const address = `127.0.0.1:${await freePort()}`
  const flags = ['--config=/dev/null', `--listen-http=${address}`]
  const server = start(join(prefix.trim(), 'bin/ntfy'), ['serve', ...flags])
  onTestFinished(async () => void (await server.stop('SIGKILL')))

  await until('ntfy', () => fetch(`http://${address}/v1/health`).catch(() => undefined))
  return `http://${address}/alerts`
}

it.each([1, 500])('ntfy delivers a notification about %d problems as plain text', async (count) => {
  const url = await startNtfy()
  const opened = Array.from({ length: count }, (_, index) => ({ ...PROBLEM, reason: `R${index}` }))
  const changes = { opened, ongoing: [], resolved: [], events: [], omittedEvents: 0 }
  const result = await sendNotification(
    {
      spec: { url, format: 'Ntfy' } as NotificationTargetSpec,
      secrets: {},
      clusterId: 'c',
      message: { id: 'm', time: 0, type: 'cluster.changed', changes },
    },
    new AbortController().signal,
  )

  expect(result).toEqual({ isDelivered: true, error: '' })

  const received = await (await fetch(`${url}/json?poll=1`)).json()
  expect(received).toMatchObject({
    title: expect.stringContaining(MARKUP),
    message: expect.stringContaining(MARKUP),
    priority: 4,
  })
  expect(received).not.toHaveProperty('attachment')
  expect(received).not.toHaveProperty('content_type')
})
