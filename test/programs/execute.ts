/** Runs a program to its end. */
import { execFile } from 'node:child_process'
import { programPath } from './processes.ts'

/** What a command printed and how it ended. */
export interface Ran {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
  // biome-ignore lint/suspicious/noExplicitAny: whatever JSON the command printed.
  json(): any
}

/** Runs a program of this checkout with an environment of its own. */
export function execute(
  program: string,
  args: readonly string[],
  env: Record<string, string>,
): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(
      programPath(program),
      [...args],
      { env: { PATH: process.env.PATH, HOME: '/nonexistent', ...env }, maxBuffer: 2 ** 26 },
      (error, stdout, stderr) => {
        const code = error ? Number(error.code ?? 1) : 0
        resolve({ code, stdout, stderr, json: () => JSON.parse(stdout) })
      },
    )
  })
}
