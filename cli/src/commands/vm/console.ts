/** `keelson vm console`: attach to a VM's serial console. */
import { ConsoleServiceService } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import type { Client } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { argument, defineVerb, streamEnd } from '../../verb/index.ts'
import { waitForStart } from './wait.ts'

/** Ctrl-], as telnet and virsh have it. */
const LEAVE = 0x1d
/** After this long without output, the VM is assumed to have answered the piped input. */
const SILENCE_MS = 2_000
const NEW_LINE = 0x0a

/** `vm console`. */
export const console = defineVerb({
  name: 'console',
  summary: "attach to a VM's serial console",
  description:
    'Press Enter for a login prompt and Ctrl-] to detach. A new connection replaces the ' +
    'current one. Piped input is sent to the VM, and the command then exits after 2 seconds ' +
    'without output. Without input, it streams output until the VM stops. If the VM is ' +
    'starting, the command waits for it.',
  args: { name: argument('name of the VM', 'vm') },
  flags: {},
  examples: [
    'vm console web',
    'vm console web </dev/null >>web.log',
    'vm console web <commands.txt',
  ],
  async run({ args: { name }, session }) {
    const { progress, terminal } = session
    const { keys, stdout } = terminal
    if (!keys) throw usageError('the serial console needs standard input')

    await waitForStart(session, name)

    const client = await session.client()
    const abort = new AbortController()
    const leave = () => abort.abort()
    const signal = AbortSignal.any([abort.signal, terminal.signal, streamEnd(session)])

    // A character may come in two parts.
    const text = new TextDecoder()
    let typing: Promise<void> | undefined
    let silence: NodeJS.Timeout | undefined
    let isMidLine = false
    let hasStopped = false
    try {
      const { openConsole } = ConsoleServiceService
      const stream = client.stream(openConsole, { virtualMachine: name }, signal)
      for await (const { console: id, output } of stream) {
        if (id !== '') {
          progress.note(`Connected to ${name}${terminal.ask ? '; press Ctrl-] to detach' : ''}.`)

          // Only now: who is refused keeps the keyboard.
          typing = type(client, id, keys(signal)).then((end) => {
            if (end === 'Left') leave()
            if (end === 'Typed') silence = setTimeout(leave, SILENCE_MS)
          })

          // What has taken the console away is heard in a moment.
          typing.catch((error) => isCode(error, 'NOT_FOUND') || leave())
        }

        if (output.length > 0) {
          stdout.write(text.decode(output, { stream: true }))
          isMidLine = output.at(-1) !== NEW_LINE
        }

        silence?.refresh()
      }

      hasStopped = true
    } catch (error) {
      if (!signal.aborted || terminal.signal.aborted) throw error
    } finally {
      clearTimeout(silence)
      leave()
      await typing?.catch(() => undefined)
      if (isMidLine && stdout.isTTY) stdout.write('\n')
    }

    if (hasStopped) return progress.note(`VM ${name} has stopped.`)

    // Keys that did not arrive are no way to leave.
    await typing
  },
})

/** Types until the keys end: by the key that leaves, after something, or without any. */
async function type(
  client: Client,
  id: string,
  keys: AsyncIterable<Uint8Array>,
): Promise<'Left' | 'Typed' | 'Silent'> {
  let hasTyped = false
  for await (const pressed of keys) {
    const end = pressed.indexOf(LEAVE)
    const input = Buffer.from(end < 0 ? pressed : pressed.subarray(0, end))
    if (input.length > 0) {
      await client.call(ConsoleServiceService.writeConsole, { console: id, input })
      hasTyped = true
    }

    if (end >= 0) return 'Left'
  }

  return hasTyped ? 'Typed' : 'Silent'
}
