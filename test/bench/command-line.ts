/** Runs the CLI in the benchmark's own process. */
import { dirname } from 'node:path'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal } from '../../cli/src/testing/index.ts'
import type { BenchCluster } from './cluster.ts'

/** The result runs a command, and returns its lines without a kind before a name. */
export function commandLineOf({ contextFile }: BenchCluster): (line: string) => Promise<string[]> {
  return async (line) => {
    const env = { KEELSON_CONFIG: contextFile }
    const terminal = createTestTerminal({ directory: dirname(contextFile), env })
    if ((await runCli(line.split(' '), terminal)) !== 0) throw new Error(terminal.output.stderr)
    return terminal.output.stdout.match(/[^/\n]+$/gm) ?? []
  }
}
