/** Entry point of the `keelson` CLI: handles signals and the exit code. */
import { runCli } from './app/index.ts'
import { processTerminal } from './terminal/index.ts'

const EXIT_CHECK_MS = 20

const stop = new AbortController()
process.once('SIGINT', () => stop.abort())
process.once('SIGTERM', () => stop.abort())
// The reader of a pipe may have seen enough, as `head` does.
process.stdout.on('error', () => stop.abort())

// A command that never finishes must not look successful.
process.exitCode = 1
// No top-level await: the program is bundled as CommonJS.
void runCli(process.argv.slice(2), processTerminal(stop.signal)).then(exitAfterOutput)

/** gRPC cannot cancel a connection attempt, so one to a dead coordinator would delay the exit. */
function exitAfterOutput(code: number): void {
  process.exitCode = code

  const timer = setInterval(() => {
    if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit()
  }, EXIT_CHECK_MS)

  timer.unref()
}
