/**
 * The lab's CLI: `start` boots nodes and keeps them; other shells then run scripts in them, cut
 * their power and their links. See the README beside this file.
 */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import type { ShellResult } from './guest-shell.ts'
import type { LabHost } from './host.ts'
import { packProject } from './images.ts'
import { type Lab, PROJECT, startLab } from './lab.ts'

const HELP = `test/lab/lab VERB [--lab NAME]

  start [--hosts 3] [--memory 1024]   boot hosts n1, n2, … and keep them until stop or Ctrl-C
  run HOST SCRIPT                     run a bash script as root; its exit code is ours
  terminal HOST                       a shell in the host; exit ends it
  push                                bring the agent in all hosts up to date
  power-cut HOST | boot HOST | reboot HOST
  yank HOST DISK | plug HOST DISK     disks are d1, d2, d3, nvme, scsi
  cut HOST HOST | heal HOST HOST      the link between two hosts
  control HOST up|down                the link to this machine, where coordinators run
  stop

In a host, disk d1 of n1 is /dev/disk/by-id/virtio-n1-d1, the agent is in /opt/keelson, and what
listens on 127.0.0.1 of this machine is at 10.0.2.2. Hosts reach each other as n1, n2, …
`

/** One order to a running lab. */
interface Order {
  readonly verb: string
  readonly args: readonly string[]
}

type Verb = (lab: Lab, args: readonly string[]) => Promise<ShellResult | undefined>

/** A verb about one host; most have nothing to say but that it is done. */
const onHost =
  (act: (host: LabHost, argument: string) => Promise<unknown>): Verb =>
  async (lab, [host = '', argument = '']) => {
    await act(lab.host(host), argument)
    return undefined
  }

const VERBS: Readonly<Record<string, Verb>> = {
  run: (lab, [host = '', script = '']) => lab.host(host).sh(script, { timeoutMs: 3_600_000 }),
  'power-cut': onHost((host) => host.powerCut()),
  boot: onHost((host) => host.boot()),
  reboot: onHost((host) => host.reboot()),
  yank: onHost((host, disk) => host.yankDisk(disk)),
  plug: onHost((host, disk) => host.plugDisk(disk)),
  control: onHost((host, state) => host.setControlLink(state !== 'down')),
  cut: async (lab, [a = '', b = '']) => {
    lab.cut(a, b)
    return undefined
  },
  heal: async (lab, [a = '', b = '']) => {
    lab.heal(a, b)
    return undefined
  },
  push: async (lab) => {
    // Also for hosts that boot later.
    const [input] = await Promise.all([archive(), packProject(join(lab.directory, PROJECT))])
    await Promise.all(lab.hosts.map((host) => host.ok('tar -x -C /opt/keelson', { input })))
    return undefined
  },
  'terminal-port': async (lab, [host = '']) => ({
    exitCode: 0,
    stdout: String(lab.host(host).ports.terminal),
    stderr: '',
  }),
}

/** The part of the project's packing that changes. */
async function archive(): Promise<Buffer> {
  const run = promisify(execFile)
  const directory = await mkdtemp(join(tmpdir(), 'keelson-push-'))
  await run(fileURLToPath(new URL('image/pack', import.meta.url)), [directory])

  const options = { encoding: 'buffer', maxBuffer: 2 ** 28 } as const
  const { stdout } = await run('tar', ['-c', '-C', directory, 'keelson-agent', 'lib'], options)
  await rm(directory, { recursive: true })
  return stdout
}

async function serve(name: string, hosts: number, memoryMiB: number): Promise<void> {
  await using lab = await startLab({ name, hosts, memoryMiB })
  const stopped = Promise.withResolvers<void>()
  const server = createServer({ allowHalfOpen: true }, async (socket) => {
    socket.on('error', () => socket.destroy())

    try {
      // The socket has to outlive the reading, for the answer.
      const request = await text(socket.iterator({ destroyOnReturn: false }))
      const { verb, args } = JSON.parse(request) as Order
      if (verb === 'stop') stopped.resolve()
      else if (!VERBS[verb]) throw new Error(`unknown verb "${verb}"; see --help`)

      const result = await VERBS[verb]?.(lab, args)
      socket.end(JSON.stringify(result ?? { exitCode: 0, stdout: '', stderr: '' }))
    } catch (error) {
      socket.end(JSON.stringify({ exitCode: 1, stdout: '', stderr: `${error}\n` }))
    }
  })

  server.listen(join(lab.directory, 'orders'))
  process.once('SIGINT', () => stopped.resolve())
  process.once('SIGTERM', () => stopped.resolve())

  const names = lab.hosts.map((host) => host.name).join(', ')
  process.stderr.write(`${names} are up (${lab.accelerator}); consoles are in ${lab.directory}\n`)
  await stopped.promise
  server.close()
}

async function order(name: string, what: Order): Promise<ShellResult> {
  const socket = connect({
    path: join(tmpdir(), 'keelson-lab', name, 'orders'),
    allowHalfOpen: true,
  })

  await once(socket, 'connect').catch(() => {
    throw new Error(`no lab named ${name} runs here; start one with: test/lab/lab start`)
  })
  socket.end(JSON.stringify(what))
  return JSON.parse(await text(socket))
}

async function terminal(name: string, host: string): Promise<void> {
  const { stdout, stderr } = await order(name, { verb: 'terminal-port', args: [host] })
  if (stderr) throw new Error(stderr)

  const socket = connect(Number(stdout), '127.0.0.1')
  process.stdin.setRawMode?.(true)
  process.stdin.pipe(socket).pipe(process.stdout)
  await once(socket, 'close')
  process.stdin.setRawMode?.(false)
  process.stdin.destroy()
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      lab: { type: 'string', default: process.env.LAB ?? 'shell' },
      hosts: { type: 'string', default: '3' },
      memory: { type: 'string', default: '1024' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  })

  const [verb, ...args] = positionals
  if (verb === undefined || values.help) {
    process.stdout.write(HELP)
  } else if (verb === 'start') {
    await serve(values.lab, Number(values.hosts), Number(values.memory))
  } else if (verb === 'terminal') {
    await terminal(values.lab, args[0] ?? '')
  } else {
    const { exitCode, stdout, stderr } = await order(values.lab, { verb, args })
    process.stdout.write(stdout)
    process.stderr.write(stderr)
    return exitCode
  }

  return 0
}

main().then(
  (exitCode) => {
    process.exitCode = exitCode
  },
  (error) => {
    process.stderr.write(`${error instanceof Error ? error.message : error}\n`)
    process.exitCode = 1
  },
)
