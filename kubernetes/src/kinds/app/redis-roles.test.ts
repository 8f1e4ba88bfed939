import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it } from 'vitest'
import type { ApiServer } from '../../api-server/index.ts'
import type { Pod } from './causes.ts'
import { followSentinel } from './redis-roles.ts'

function pod(name: string, component: string, podIP: string, role = ''): Pod {
  const labels = {
    'app.kubernetes.io/part-of': 'redis-failover',
    'app.kubernetes.io/component': component,
    'redisfailovers-role': role,
  }

  return { metadata: { name, labels }, status: { phase: 'Running', podIP } }
}

const naming = (address: string): string => `*2\r\n$9\r\n${address}\r\n$4\r\n6379\r\n`
const [OLD, NEW] = ['192.0.2.1', '192.0.2.2'] as const

it.each([
  ['name a new primary', [NEW, NEW, OLD].map(naming), ['old slave', 'new master']],
  ['name the labelled primary', [OLD, OLD, NEW].map(naming), []],
  ['have no majority', [naming(NEW), '-ERR\r\n', ''], []],
  ['are not configured yet', Array<string>(3).fill(naming('127.0.0.1')), []],
])(
  'relabels the Redis pods only if a majority of Sentinels names a new primary (case: the Sentinels %s)',
  async (_, replies, expected) => {
    const sentinels = replies.map(() => pod('sentinel', 'sentinel', '127.0.0.1'))
    await using server = createServer((socket) =>
      socket.once('data', () => socket.end(replies.pop()!)),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')

    const patched: string[] = []
    const api = {
      async patch(_kind: unknown, key: string, { metadata }: Pod) {
        patched.push(`${key} ${metadata.labels?.['redisfailovers-role']}`)
      },
    } as Partial<ApiServer> as ApiServer

    const pods = [
      ...sentinels,
      pod('new', 'redis', NEW, 'slave'),
      pod('old', 'redis', OLD, 'master'),
    ]

    expect(await followSentinel({ api }, pods, (server.address() as AddressInfo).port)).toBe(true)
    expect(patched).toEqual(expected)
  },
)
