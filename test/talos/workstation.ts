/** Runs the CLI in this process, in a directory with a talosconfig. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { runCli } from '@keelson/cli/app'
import { createTestTerminal, type Outcome } from '@keelson/cli/testing'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import { temporaryDirectory } from '../programs/index.ts'

/** An operator's computer. */
export interface Workstation extends AsyncDisposable {
  path(name: string): string
  run(line: string): Promise<Outcome>
  /** Runs a command that must succeed, and returns its output. */
  ok(line: string): Promise<string>
}

/** Polls five times as often. */
const FAST_CLOCK: Clock = {
  now: systemClock.now,
  after: (ms, act) => systemClock.after(ms === 1_000 ? 200 : ms, act),
}

/** Keelson's context is the file `config.yaml`, if a test creates it. */
export async function createWorkstation(
  talosconfig: string,
  clock: Clock = FAST_CLOCK,
): Promise<Workstation> {
  const directory = await temporaryDirectory()
  const path = (name: string): string => join(directory.path, name)
  const env = { TALOSCONFIG: path('talosconfig'), KEELSON_CONFIG: path('config.yaml') }
  await writeFile(env.TALOSCONFIG, talosconfig)
  async function run(line: string): Promise<Outcome> {
    const terminal = createTestTerminal({ clock, directory: directory.path, env })
    return { code: await runCli(line.trim().split(/ +/), terminal), ...terminal.output }
  }
  return {
    path,
    run,
    async ok(line) {
      const { code, stderr, stdout } = await run(line)
      if (code !== 0) throw new Error(`exit code ${code} of: keelson ${line}\n${stderr}`)
      return stdout
    },
    [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose](),
  }
}
