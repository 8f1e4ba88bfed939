/** Carries an SSH connection over the stdin and stdout of a program, like ProxyCommand. */
import { spawn } from 'node:child_process'
import { Duplex } from 'node:stream'

/** A program that connects to the server. */
export interface SshProxy {
  /** Continues "through", in errors. */
  readonly name: string
  /** A shell command. */
  readonly command: string
  readonly env: NodeJS.ProcessEnv
}

/** A running proxy. Destroying its stream ends the program. */
export interface ProxyProcess {
  readonly stream: Duplex
  /** Its last lines on stderr. */
  errors(): string[]
}

/** The program keeps the controlling terminal, on which ssh asks its own questions. */
export function startProxy({ command, env }: SshProxy): ProxyProcess {
  const child = spawn('/bin/sh', ['-c', `exec ${command}`], { env })
  let errors = ''

  const stream = new Duplex({
    read: () => child.stdout.resume(),
    // A write fails because the program has exited, and its stderr explains that better.
    write: (chunk, _encoding, done) => child.stdin.write(chunk, () => done()),
    final: (done) => child.stdin.end(() => done()),
    destroy(error, done) {
      child.kill()
      for (const pipe of child.stdio) pipe?.destroy()
      done(error)
    },
  })

  child.stdin.on('error', () => undefined)
  child.stdout.on('data', (chunk) => stream.push(chunk) || child.stdout.pause())
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-2_000)
  })

  // A ControlPersist master can keep stderr open, so "close" may never come.
  child.on('exit', () => setTimeout(() => stream.destroy(), 1_000).unref())
  child.on('close', () => stream.destroy())
  child.on('error', (error) => stream.destroy(error))

  return { stream, errors: () => errors.split(/\r?\n/).filter(Boolean) }
}
