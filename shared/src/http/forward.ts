/**
 * Proxies HTTP requests from a standby coordinator to the leader, so the console works on any
 * coordinator.
 */
import { request as send } from 'node:https'
import { pipeline } from 'node:stream'
import {
  type ForwardTarget,
  LAST_KNOWN_HEADER,
  LEADER_ONLY_HEADER,
  leaderUnreachable,
  type WebRequest,
} from '../grpc/index.ts'
import type { Reply } from './reply.ts'

/** Says that a request came this way already: two that take each other for the leader end here. */
const FORWARDED = 'keelson-forwarded'
/** Headers of a connection, not of a request or an answer. */
const OF_CONNECTION = /^(:.*|connection|keep-alive|proxy-connection|transfer-encoding|upgrade)$/

/** Whether another server may answer. Who takes what was last known gets that here. */
export function mayForward({ headers }: WebRequest): boolean {
  return [FORWARDED, LAST_KNOWN_HEADER, LEADER_ONLY_HEADER].every(
    (name) => headers[name] === undefined,
  )
}

/** Lets another server answer; it sees the request as this one does. */
export function forwardRequest(
  request: WebRequest,
  reply: Reply,
  { address, authorityPem }: ForwardTarget,
  added: Readonly<Record<string, string>> = {},
): void {
  const { response } = reply
  const { headers, method, url } = request
  const own = Object.entries(headers).filter(([name]) => !OF_CONNECTION.test(name))
  const host = headers.host ?? headers[':authority']?.toString() ?? address
  const sent = send(`https://${address}${url}`, {
    method,
    ca: authorityPem,
    headers: { ...Object.fromEntries(own), ...added, host, [FORWARDED]: '1' },
  })

  sent.on('response', (answer) => {
    const kept = Object.entries(answer.headers).filter(([name]) => !OF_CONNECTION.test(name))
    if (reply.isOver()) return void answer.destroy()

    response.writeHead(answer.statusCode ?? 502, Object.fromEntries(kept))

    // Whatever breaks ends both sides; who reads sees a body that is cut off.
    pipeline(answer, response, () => undefined)
  })

  let isConnected = false
  sent.on('socket', (socket) => {
    isConnected = sent.reusedSocket
    if (!isConnected) socket.once('secureConnect', () => (isConnected = true))
  })
  sent.on('error', (cause) => reply.refuse(leaderUnreachable(address, isConnected, cause)))
  response.on('close', () => sent.destroy())
  pipeline(request.body, sent, () => undefined)
}
