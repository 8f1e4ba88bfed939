/** Starts long-running child processes that die with this one. */
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { findTool, requireTool, toolPath } from './tools.ts'

/** A tool with its arguments, and variables besides PATH and LC_ALL. */
export interface Companion {
  readonly file: string
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

/** Starts one. Raises FAILED_PRECONDITION when it is not installed. */
export async function startCompanion(tool: Companion): Promise<ChildProcessWithoutNullStreams> {
  const [file, setpriv] = await Promise.all([requireTool(tool.file), findTool('setpriv')])
  const wrapped = setpriv === undefined ? [file] : [setpriv, '--pdeathsig', 'KILL', file]
  const child = spawn(wrapped[0] ?? '', [...wrapped.slice(1), ...tool.args], {
    env: { ...tool.env, PATH: toolPath(), LC_ALL: 'C' },
  })

  // That it reads no more shows by its end.
  child.stdin.on('error', () => undefined)
  return child
}

/** How it has ended, in words that follow its name. */
export function describeProcessExit(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`could not be started: ${error.message}`))
    child.once('close', (code, signal) =>
      resolve(code === null ? `was ended by ${signal}` : `ended with ${code}`),
    )
  })
}
