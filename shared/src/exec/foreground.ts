/** Runs an interactive program, such as an editor, in the user's terminal. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { KeelsonError } from '../errors/index.ts'

/**
 * Lets a program of the user's choice have the terminal, with a file to work on. The command may
 * have arguments of its own, such as "code --wait". UNKNOWN if it ends badly.
 */
export async function runInForeground(command: string, path: string): Promise<void> {
  const child = spawn('sh', ['-c', `${command} "$1"`, command, path], { stdio: 'inherit' })
  const [exitCode] = await once(child, 'close')
  if (exitCode !== 0) {
    throw new KeelsonError('UNKNOWN', `${command} ended with ${exitCode ?? 'a signal'}`)
  }
}

/** Runs a program on the user's terminal and returns its exit code, or 255 after a signal. */
export async function runAttached(
  file: string,
  args: readonly string[],
  options: { readonly env: NodeJS.ProcessEnv; readonly signal: AbortSignal },
): Promise<number> {
  try {
    const [exitCode] = await once(spawn(file, args, { ...options, stdio: 'inherit' }), 'close')
    return exitCode ?? 255
  } catch (cause) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot run ${file}; is it installed?`, { cause })
  }
}
