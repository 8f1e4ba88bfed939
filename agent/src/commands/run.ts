/** `keelson-agent run`: runs the agent until it is stopped. */
import { adoptTransportLog } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { AGENT_VERSION, startNodeAgent } from '../agent/index.ts'
import type { RunOptions } from '../config/index.ts'

/** A stop that takes longer is stuck in the kernel. */
const STOP_TIMEOUT_MS = 15_000

/** Resolves to the exit code when the agent has stopped; raises why it cannot start. */
export async function runAgent(options: RunOptions): Promise<number> {
  const log = createLogger({
    process: 'agent',
    level: options.logLevel,
    ...(options.logPretty && { pretty: true }),
  })

  adoptTransportLog(log)
  process.on('uncaughtException', (error) => {
    log.fatal({ err: error }, 'the agent is exiting after an unhandled error')
    process.exit(1)
  })

  const agent = await startNodeAgent(options, { clock: systemClock, rng: systemRng, log })
  const { dataDirectory: data, servers } = options
  log.info({ node: agent.status().node, version: AGENT_VERSION, data, servers }, 'serving')
  process.on('SIGUSR2', () => log.info({ status: agent.status() }, 'status'))

  const { promise: asked, resolve: ask } = Promise.withResolvers<undefined>()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      log.info({ signal }, 'stopping; volumes stay attached')
      ask(undefined)
    })
  }

  const failure = await Promise.race([asked, agent.ended])
  if (failure) log.fatal({ err: failure }, 'the agent ends')

  setTimeout(() => process.exit(failure ? 1 : 0), STOP_TIMEOUT_MS).unref()
  await agent.stop()
  log.info('stopped')
  return failure ? 1 : 0
}
