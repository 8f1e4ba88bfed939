/** The endpoints for the kubelet's probes. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { KeelsonError } from '@keelson/shared/errors'

/**
 * Serves /healthz, which fails only if the process hangs, and /readyz. Raises FAILED_PRECONDITION
 * if the port is in use.
 */
export async function serveHealth(port: number, isReady: () => boolean): Promise<void> {
  const server = createServer(({ url }, response) => {
    if (url !== '/healthz' && url !== '/readyz') response.writeHead(404).end()
    else if (url === '/healthz' || isReady()) response.end('ok\n')
    else response.writeHead(503).end('waiting for the coordinator\n')
  })

  await once(server.listen(port).unref(), 'listening').catch((cause: unknown) => {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot listen on --health-port ${port}`, {
      cause,
    })
  })
}
