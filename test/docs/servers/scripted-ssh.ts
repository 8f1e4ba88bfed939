/** An SSH server in this process that answers Keelson's scripts instead of running them. */
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import ssh2, { type ServerChannel } from 'ssh2'

/** What a script prints. */
export interface Reply {
  readonly output: string
  readonly exitCode?: number
  /** Whether the script ends only with its input, as one that holds a lock does. */
  readonly awaitsInput?: boolean
}

/** A listening server. */
export interface ScriptedSsh extends AsyncDisposable {
  readonly port: number
  /** The scripts that had no reply, and so have failed. */
  readonly unanswered: readonly string[]
}

/** The CLI starts each script with a line that tells its output from that of the login shell. */
const START_MARK = /sh -c 'echo ([\w-]+);/

/** Listens on a free loopback port, and lets every user in. */
export async function startScriptedSsh(
  replyTo: (script: string) => Reply | undefined,
): Promise<ScriptedSsh> {
  const unanswered: string[] = []

  function answer(channel: ServerChannel, command: string): void {
    const mark = `${START_MARK.exec(command)?.[1]}\n`
    const script = command.slice(command.indexOf('\n') + 1, -1).replaceAll("'\\''", "'")
    const reply = replyTo(script)
    if (!reply) unanswered.push(script)

    function end(): void {
      channel.exit(reply ? (reply.exitCode ?? 0) : 127)
      channel.end()
    }

    channel.stderr.write(mark)
    channel.resume().write(`${mark}${reply?.output ?? ''}`)
    if (reply?.awaitsInput) channel.once('end', end)
    else end()
  }

  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const hostKeys = [privateKey.export({ type: 'sec1', format: 'pem' })]
  const server = new ssh2.Server({ hostKeys }, (client) => {
    client.on('authentication', (login) => login.accept())
    client.on('session', (open) =>
      open().on('exec', (accept, _, { command }) => answer(accept(), command)),
    )

    // The CLI drops its connections when a command ends.
    client.on('error', () => undefined)
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')

  return {
    port: (server.address() as AddressInfo).port,
    unanswered,
    [Symbol.asyncDispose]: () => new Promise((resolve) => server.close(() => resolve())),
  }
}
