/** Entry point of the `keelson` CLI: handles signals and the exit code. */
import { runCli } from './app/index.ts'
import { processTerminal } from './terminal/index.ts'

const stop = new AbortController()
process.once('SIGINT', () => stop.abort())
process.once('SIGTERM', () => stop.abort())
// The reader of a pipe may have seen enough, as `head` does.
process.stdout.on('error', () => stop.abort())

// A command that never finishes must not look successful.
process.exitCode = 1
// No top-level await: the program is bundled as CommonJS.
void runCli(process.argv.slice(2), processTerminal(stop.signal)).then((code) => {
  process.exitCode = code
})
