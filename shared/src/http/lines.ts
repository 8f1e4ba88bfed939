/**
 * Sends a streaming RPC's responses as JSON lines, which browsers and `curl -N … | jq` read as they
 * arrive: {"result": …} for each response, and {"error": …} last on failure. Occasional empty lines
 * show that the server is alive.
 */
import { once } from 'node:events'
import type { Keepalive, ReportCodec, ResponseSink } from '../grpc/index.ts'
import type { Reply } from './reply.ts'
import { statusJson } from './status.ts'

/** A stream that says nothing for so long has been let in, and its client learns of that. */
const LET_IN_MS = 200

/** The outlet of a stream. */
export interface JsonLinesWriter extends ResponseSink<string> {
  /** Call it once the request is read: a slow, invalid body must still get its HTTP status. */
  start(): void
}

/** Sends responses that are JSON already. */
export function createJsonLinesWriter(
  reply: Reply,
  {
    keepalive,
    reports,
  }: { readonly keepalive: Keepalive; readonly reports: ReportCodec | undefined },
): JsonLinesWriter {
  const { response } = reply
  let hasRoom = true

  const write = (line: string) => {
    reply.begin('application/x-ndjson')
    hasRoom = response.write(`${line}\n`)
    return hasRoom
  }

  let opening: NodeJS.Timeout | undefined
  const beat = setInterval(() => {
    if (hasRoom) write('')
  }, keepalive.idleMs)

  response.on('close', () => {
    clearTimeout(opening)
    clearInterval(beat)
  })

  return {
    start() {
      if (!reply.isOver()) {
        opening = setTimeout(() => reply.begin('application/x-ndjson'), LET_IN_MS)
      }
    },
    write: (json) => write(`{"result":${json}}`),
    async drained(signal) {
      await once(response, 'drain', { signal }).catch(() => undefined)
      hasRoom = true
    },
    end(error) {
      if (error && !response.headersSent) return reply.refuse(error)
      if (error) write(JSON.stringify({ error: statusJson(error, reports) }))

      reply.begin('application/x-ndjson')
      response.end()
    },
  }
}
