/**
 * health-probe.ts PORT: exits with 0 if the local coordinator, leader or standby, answers the gRPC
 * health check. It is for probes without TLS support, such as those of Kubernetes, and imports
 * nothing else from the project because it runs every few seconds.
 */
import { connect, constants } from 'node:http2'

const TIMEOUT_MS = 4_000
/** An empty request: not compressed, length 0. */
const REQUEST = Buffer.alloc(5)

const end = (problem?: unknown) => {
  if (problem !== undefined) process.stderr.write(`no answer: ${String(problem)}\n`)

  process.exit(problem === undefined ? 0 : 1)
}

setTimeout(() => end(`nothing within ${TIMEOUT_MS} ms`), TIMEOUT_MS)

// The process on this loopback port is the one to probe, so there is no identity to verify.
const session = connect(`https://127.0.0.1:${process.argv[2]}`, { rejectUnauthorized: false })
session.on('error', end)
const call = session.request({
  [constants.HTTP2_HEADER_METHOD]: 'POST',
  [constants.HTTP2_HEADER_PATH]: '/grpc.health.v1.Health/Check',
  'content-type': 'application/grpc',
  te: 'trailers',
})

call.on('error', end)
call.on('trailers', ({ 'grpc-status': status }) => end(status === '0' ? undefined : status))
call.resume().end(REQUEST)
