/** Runs the CLI in this process, in a directory with a talosconfig. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { runCli } from '@keelson/cli/app'
import { createTestTerminal, type Outcome } from '@keelson/cli/testing'
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import { temporaryDirectory } from '../programs/index.ts'

/** An operator's computer. */
export interface Workstation extends AsyncDisposable {
  path(name: string): string
  run(line: string): Promise<Outcome>
  /** Presses Ctrl-C during the current command. */
  interrupt(): void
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

  let interruption: AbortController

  async function run(line: string): Promise<Outcome> {
    const home = directory.path
    const terminal = createTestTerminal({ clock, directory: home, homeDirectory: home, env })
    interruption = new AbortController()

    const code = await runCli(line.trim().split(/ +/), { ...terminal, signal: interruption.signal })
    return { code, ...terminal.output }
  }

  return {
    path,
    run,
    interrupt: () => interruption.abort(new KeelsonError('CANCELLED', 'interrupted')),
    async ok(line) {
      const { code, stderr, stdout } = await run(line)
      if (code !== 0) throw new Error(`exit code ${code} of: keelson ${line}\n${stderr}`)
      return stdout
    },
    [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose](),
  }
}
