/**
 * Entry point of keelson-fencer, which switches node power through BMCs. It is a separate process,
 * so that the coordinator never holds BMC credentials.
 */
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { exitWithError } from '@keelson/shared/flags'
import { adoptTransportLog, createChannel, openAddressBook } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import manifest from '../../../package.json' with { type: 'json' }
import { readConfig, readTextFile } from './config.ts'
import { type FencerOptions, fencerHelp, parseFencerOptions } from './options.ts'
import { runFencer } from './session.ts'

try {
  const options = parseFencerOptions(process.argv.slice(2), process.env)
  if (options === 'help') process.stdout.write(fencerHelp())
  else if (options === 'version') process.stdout.write(`${manifest.version}\n`)
  else await run(options)
} catch (error) {
  exitWithError(error)
}

async function run(options: FencerOptions): Promise<void> {
  const { dataDirectory, logPretty, name, servers } = options
  const bmcs = await readConfig(options.configFile)
  const authorityPem = await readTextFile(options.caFile)
  const token = (await readTextFile(options.tokenFile)).trim()
  const log = createLogger({ process: 'fencer', ...(logPretty && { pretty: true }) })
  adoptTransportLog(log)

  const path = dataDirectory ? join(dataDirectory, 'coordinators') : undefined
  const addressBook = openAddressBook(servers, path, (err) =>
    log.warn({ err }, "cannot save the coordinators' addresses"),
  )

  const channel = createChannel({ addressBook, servers, authorityPem, token })
  const stop = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort())
  log.info({ fencer: name, bmcs: bmcs.length, version: manifest.version }, 'started')
  await runFencer({ name, bmcs, channel, runner: createLocalRunner(), log }, stop.signal)
  channel.close()
}
