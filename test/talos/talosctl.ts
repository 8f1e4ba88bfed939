/** Runs real talosctl. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

const run = promisify(execFile)

/** Runs a command that must succeed, and returns its output. */
export type Talosctl = (line: string) => Promise<string>

/** The program runs in `directory`, with the `talosconfig` there. Installs it on first use. */
export async function createTalosctl(directory: string): Promise<Talosctl> {
  const program = (await run(join(import.meta.dirname, 'get-talosctl'))).stdout.trim()
  const env = { HOME: directory, TALOSCONFIG: join(directory, 'talosconfig') }
  return async (line) => (await run(program, line.split(' '), { cwd: directory, env })).stdout
}
