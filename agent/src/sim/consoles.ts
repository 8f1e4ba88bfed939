/** Serial consoles of simulated VMs, which print a notice and accept three commands. */

import type { ConsoleInput, DesiredItem } from '@keelson/shared/model'
import { specField } from '@keelson/shared/node-items'
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { SessionConsoles } from '../connection/session/index.ts'
import { CONSOLE_CLOSE_REASONS } from '../vms/consoles/index.ts'
import { drawTestCard } from './test-card.ts'

interface Open {
  readonly id: number
  readonly uid: string
  line: string
  say(text: string, ended?: string): void
}

/** How often an open console checks that its VM is still running. */
const LOOK_MS = 1_000
const HELP = 'commands: help, uptime; other input is echoed'

/** Consoles for the VMs in `items` that should run. */
export function simulateConsoles(
  items: () => readonly DesiredItem[],
  { clock, node }: { readonly clock: Clock; readonly node: string },
): SessionConsoles {
  const open = new Map<string, Open>()
  const startedAt = clock.now()
  let newest = 0
  let timer: Timer | undefined

  const nameOf = (uid: string): string | undefined => {
    const { spec = {}, intent } = items().find((one) => one.uid === uid) ?? {}
    const isRunning = intent === 'Present' && specField('machine', spec, 'isRunning')
    return isRunning ? (specField('machine', spec, 'name') ?? uid) : undefined
  }

  function look(): void {
    for (const { say, uid } of open.values()) {
      if (nameOf(uid) === undefined) {
        open.delete(uid)
        say('', CONSOLE_CLOSE_REASONS.stopped)
      }
    }

    timer = open.size > 0 ? clock.after(LOOK_MS, look) : undefined
  }

  function answer(line: string): string {
    if (line === 'uptime') return `up ${Math.round((clock.now() - startedAt) / 1_000)} s\r\n`
    if (line === 'help') return `${HELP}\r\n`
    return line === '' ? '' : `${line}\r\n`
  }

  function press(console: Open, key: string): void {
    const prompt = `${nameOf(console.uid)}$ `
    if (key === '\r' || key === '\n') {
      console.say(`\r\n${answer(console.line.trim())}${prompt}`)
      console.line = ''
    } else if (key === '\x7f' && console.line !== '') {
      console.line = console.line.slice(0, -1)
      console.say('\b \b')
    } else if (key >= ' ' && key !== '\x7f') {
      console.line += key
      console.say(key)
    }
  }

  function start({ id, machineUid: uid }: ConsoleInput, say: Open['say']): Open | undefined {
    newest = id
    open.get(uid)?.say('', CONSOLE_CLOSE_REASONS.taken)
    open.delete(uid)

    const name = nameOf(uid)
    if (name === undefined) {
      say('', CONSOLE_CLOSE_REASONS.none)
      return undefined
    }

    const console = { id, uid, line: '', say }
    open.set(uid, console)

    // A client that follows the VM from another node is in the middle of a line.
    say(`\r\nVM ${name} is simulated, as its node ${node}: nothing runs here.\r\n${name}$ `)
    timer ??= clock.after(LOOK_MS, look)
    return console
  }

  return {
    take(input, tell) {
      const { closes, data, id, machineUid } = input
      const known = open.get(machineUid)
      if (closes && known?.id === id) open.delete(machineUid)
      if (closes || (known?.id !== id && id <= newest)) return

      const say: Open['say'] = (text, ended = '') => {
        const stopped = ended === CONSOLE_CLOSE_REASONS.stopped && { stopped: true }
        void tell({ id, data: Buffer.from(text), ended, ...stopped }).catch(() => undefined)
      }

      const console = known?.id === id ? known : start(input, say)
      if (console) {
        for (const key of Buffer.from(data).toString()) press(console, key)
      }
    },
    closeAll() {
      timer?.cancel()
      timer = undefined
      open.clear()
      newest = 0
    },
    capture: drawTestCard,
  }
}
