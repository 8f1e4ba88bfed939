/**
 * Keeps the role labels of Redis pods, which the Services select, in step with Sentinel.
 * redis-operator stops doing so while any of the app's pods is pending, terminating or missing.
 */
import { connect } from 'node:net'
import { ifFound } from '@keelson/shared/errors'
import { keyOf, PODS } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { SENTINEL_PORT } from '../tenant/index.ts'
import type { Pod } from './causes.ts'

const ROLE = 'redisfailovers-role'
/** A majority of the app's three Sentinels. */
const QUORUM = 2
const TIMEOUT_MS = 2_000
const REPLY_BYTES = 256
/** A RESP array of the address and the port. */
const REPLY = /^\*2\r\n\$\d+\r\n(\S+)\r\n/

/**
 * Labels the pod that most Sentinels name as the primary, and no other. Returns whether the app has
 * Sentinels to follow.
 */
export async function followSentinel(
  { api }: Pick<ControllerContext, 'api'>,
  pods: readonly Pod[],
  port = SENTINEL_PORT,
): Promise<boolean> {
  const sentinels = running(pods, 'sentinel').flatMap(({ status }) => status?.podIP ?? [])
  const votes = await Promise.all(sentinels.map((address) => askForPrimary(address, port)))
  const servers = running(pods, 'redis')
  const primary = servers.find(
    ({ status }) => votes.filter((address) => address === status?.podIP).length >= QUORUM,
  )
  if (!primary) return sentinels.length > 0

  // Demotions come first, so that a Service never has two primaries.
  for (const pod of [...servers.filter((one) => one !== primary), primary]) {
    const { labels, uid } = pod.metadata
    const role = pod === primary ? 'master' : 'slave'
    if (labels?.[ROLE] !== role) {
      await ifFound(api.patch(PODS, keyOf(pod), { metadata: { uid, labels: { [ROLE]: role } } }))
    }
  }

  return true
}

function running(pods: readonly Pod[], component: string): readonly Pod[] {
  return pods.filter(
    ({ metadata: { labels = {} }, status }) =>
      labels['app.kubernetes.io/part-of'] === 'redis-failover' &&
      labels['app.kubernetes.io/component'] === component &&
      status?.phase === 'Running',
  )
}

/** The primary's address; empty if the Sentinel gives none. */
function askForPrimary(host: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, signal: AbortSignal.timeout(TIMEOUT_MS) })
    let reply = ''
    socket.on('data', (chunk) => {
      reply += chunk
      if (REPLY.test(reply) || reply.length > REPLY_BYTES) socket.destroy()
    })
    socket.on('error', () => resolve(''))
    socket.on('close', () => resolve(REPLY.exec(reply)?.[1] ?? ''))
    socket.write('SENTINEL get-master-addr-by-name mymaster\r\n')
  })
}
