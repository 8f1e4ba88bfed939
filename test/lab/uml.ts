/**
 * Fresh servers on User Mode Linux: each kernel is a process, so programs run without emulation and
 * only their system calls are slow. The servers have one CPU and no KVM.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { installTools } from '../suites/packages.ts'
import { runInGuest } from './guest-shell.ts'
import { createHostShell } from './host.ts'
import type { LabServer, ServerLab } from './server-lab.ts'
import { dataAddress, isListening } from './switch.ts'

interface Site {
  readonly directory: string
  readonly kernel: string
  readonly namespace: string
}

const IDS = [1, 2, 3]
/** All processes of the command end with it, and with this process. */
const CONTAINED = ['--pdeathsig', 'KILL', 'unshare', '--pid', '--kill-child']

/**
 * The namespace has no way out, so scripts reach the servers through sockets. A connection is
 * retried, because an ARP lookup that began while a server was off can fail just after its boot.
 */
const NETWORK = `
  ip link add lan address 02:00:00:00:00:01 up type bridge
  for id in ${IDS.join(' ')}; do
    ip tuntap add n$id mode tap vnet_hdr && ip link set n$id master lan up
    socat UNIX-LISTEN:n$id.shell,fork TCP:10.77.0.$id:60000,retry=3 2>/dev/null &
  done
  echo ready; wait`

/** Go preempts with signals, which do not preserve all vector registers here. */
const KERNEL_ARGS = `mem=1536M con=null ssl=null con0=null,fd:1 loglevel=4 audit=0 net.ifnames=0
  systemd.show_status=0 systemd.setenv=GODEBUG=asyncpreemptoff=1`.split(/\s+/)

/**
 * Boots three servers from `parts`, a directory with the kernel `linux` and its `usr/lib/modules`.
 * They run scripts once the workstation has joined their network.
 */
export async function startUmlLab(name: string, parts: string): Promise<ServerLab> {
  installTools(['test/lab/uml'])
  const directory = join(tmpdir(), 'keelson-lab', name)
  if (await isListening(join(directory, 'n1.shell'))) {
    throw new Error(`a lab named ${name} runs already`)
  }

  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  execFileSync(join(import.meta.dirname, 'image/uml/build'), [resolve(parts), directory])

  await using stack = new AsyncDisposableStack()
  const network = spawn('setpriv', [...CONTAINED, '--net', 'sh', '-ec', NETWORK], {
    cwd: directory,
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  stack.defer(() => void network.kill('SIGKILL'))
  await Promise.race([once(network.stdout, 'data'), once(network, 'exit')])
  if (network.exitCode !== null) throw new Error("the lab's network did not start")

  const namespace = `/proc/${network.pid}/ns/net`
  const site: Site = { directory, kernel: resolve(parts, 'linux'), namespace }
  const hosts = IDS.map((id) => stack.use(createServer(site, id)))
  await Promise.all(hosts.map((host) => host.reinstall()))

  /** Isolated ports reach all others but not each other, so only one link can be cut at a time. */
  function isolate(ports: readonly string[], state: 'on' | 'off'): void {
    const input = ports.map((port) => `link set dev ${port} isolated ${state}\n`).join('')
    execFileSync('nsenter', [`--net=${namespace}`, 'bridge', '-batch', '-'], { input })
  }

  const running = stack.move()
  return {
    directory,
    accelerator: 'uml',
    namespace,
    hosts,
    host: (host) => hosts.find((one) => one.name === host)!,
    cut: (a, b) => isolate([a, b], 'on'),
    heal: (a, b) => isolate([a, b], 'off'),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  }
}

/** A kernel and its processes wake each other at every system call, which is faster on one CPU. */
function cpuOf(id: number): number {
  const [, mask = ''] = /Cpus_allowed:\s*(\S+)/.exec(readFileSync('/proc/self/status', 'utf8'))!
  const bits = [...BigInt(`0x${mask.replaceAll(',', '')}`).toString(2)].reverse()
  const allowed = bits.flatMap((bit, cpu) => (bit === '1' ? cpu : []))
  return allowed[id - 1] ?? allowed.at(-1)!
}

function createServer(site: Site, id: number): LabServer & AsyncDisposable {
  const name = `n${id}`
  const cwd = join(site.directory, name)
  const command = [
    'taskset',
    '--cpu-list',
    String(cpuOf(id)),
    // The kernel must not be process 1, which ignores its own fatal signals.
    'nsenter',
    `--net=${site.namespace}`,
    'setsid',
    '--fork',
    '--wait',
    // A random address layout would change the size of its memory.
    'setarch',
    '--addr-no-randomize',
    site.kernel,
    ...KERNEL_ARGS,
    'initrd=../initrd',
    'uml_dir=.',
    'ubda=state',
    'ubdb=d1',
    'ubdcrc=../debian',
    'ubddrc=../modules',
    'ubderc=../layer',
    `vec0:transport=tap,ifname=${name},mac=${dataAddress(id)},gro=1`,
    `lab_id=${id}`,
    `lab_hosts=${IDS.length}`,
  ]

  let kernel: ChildProcess | undefined
  mkdirSync(cwd)
  execFileSync('truncate', ['-s', '32G', 'state', 'd1'], { cwd })

  function boot(): Promise<void> {
    if (kernel) throw new Error(`${name} runs already`)

    const ready = Promise.withResolvers<void>()

    // Its memory is a file in TMPDIR.
    const env = { ...process.env, TMPDIR: '/dev/shm' }
    const child = spawn('setpriv', [...CONTAINED, ...command], { cwd, env })
    let tail = ''
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (data: Buffer) => {
        appendFileSync(join(cwd, 'console.log'), data)
        tail = (tail + data).slice(-4_000)
        if (tail.includes('lab: ready')) ready.resolve()

        // A reboot ends the server, as it ends the lab's QEMU.
        if (tail.includes('reboot: Restarting')) child.kill('SIGKILL')
      })
    }

    child.once('close', () => {
      kernel = undefined
      ready.reject(new Error(`${name} ended:\n${tail}`))
    })
    kernel = child
    return ready.promise
  }

  async function powerCut(): Promise<void> {
    kernel?.kill('SIGKILL')
    if (kernel) await once(kernel, 'close')
  }

  return {
    ...createHostShell(name, (script, options) => runInGuest(`${cwd}.shell`, script, options)),
    name,
    address: `10.77.0.${id}`,
    get pid() {
      return kernel?.pid
    },
    disk: () => '/dev/ubdb',
    boot,
    powerCut,
    async reinstall() {
      await powerCut()
      execFileSync('mkfs.ext4', ['-q', '-F', 'state'], { cwd })
      await boot()
    },
    async [Symbol.asyncDispose]() {
      await powerCut()
      for (const disk of ['state', 'd1']) rmSync(join(cwd, disk))
    },
  }
}
