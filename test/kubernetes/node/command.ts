/** Runs local programs. */
import { execFile } from 'node:child_process'

/** How a program runs. */
export interface RunOptions {
  readonly cwd?: string
  /** The whole environment, besides PATH (default: that of this process). */
  readonly env?: Readonly<Record<string, string>>
  readonly input?: string
}

/** Returns the program's standard output; throws with its output if it fails. */
export function runCommand(
  program: string,
  args: readonly string[],
  { cwd, env, input }: RunOptions = {},
): Promise<string> {
  const options = { cwd, env: env && { PATH: process.env.PATH, ...env }, maxBuffer: 2 ** 28 }
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, options, (error, stdout) =>
      error ? reject(new Error(`${error.message}${stdout.slice(-2_000)}`)) : resolve(stdout),
    )

    // A program may exit without reading its input.
    child.stdin?.on('error', () => undefined).end(input)
  })
}
