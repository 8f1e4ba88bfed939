/** Checks that a DRBD resource's TCP port is free. */
import { createServer } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import { errnoOf } from '../pools/index.ts'
import type { ResourceConfig } from './driver.ts'

/**
 * Throws FAILED_PRECONDITION, reason `port-taken`, if another program uses the resource's TCP port.
 * DRBD itself would drop the connection without an error. The check binds the port briefly, so call
 * it only while the resource is not listening.
 */
export async function checkPort(config: ResourceConfig): Promise<void> {
  const { port, replication } = config
  const server = createServer()
  const listenError = await new Promise<Error | undefined>((resolve) => {
    server.once('error', resolve)
    server.listen(port, replication.address, () => server.close(() => resolve(undefined)))
  })
  if (errnoOf(listenError) !== 'EADDRINUSE') return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `port ${port} of ${replication.address} is taken by another program`,
    { reason: 'port-taken' },
  )
}
