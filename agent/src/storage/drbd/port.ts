/** The port of a resource, which something else on the host may have. */
import { createServer } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import { errnoOf } from '../pools/index.ts'
import type { ResourceConfig } from './driver.ts'

/**
 * Raises FAILED_PRECONDITION, reason `port-taken`, when nobody could listen on the port. Only for a
 * resource that does not listen itself. The kernel would give up the connection without a word.
 */
export async function checkPort(config: ResourceConfig): Promise<void> {
  const { port, replication } = config
  const server = createServer()
  const problem = await new Promise<Error | undefined>((resolve) => {
    server.once('error', resolve)
    server.listen(port, replication.address, () => server.close(() => resolve(undefined)))
  })
  if (errnoOf(problem) !== 'EADDRINUSE') return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `port ${port} of ${replication.address} is taken by another program`,
    { reason: 'port-taken' },
  )
}
