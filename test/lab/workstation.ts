/**
 * An operator's computer on the lab's switch: a network namespace with its own home directory and
 * SSH key. It is also the nodes' gateway and web server, and has no route out of the lab.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { ServerLab } from './server-lab.ts'

/** The workstation's address on the nodes' network. */
export const GATEWAY = '10.77.0.254'
/** An address behind the gateway, which serves the directory `www` in the home directory. */
export const WEB_SERVER = '192.0.2.80'

/** How to run a command line. */
export interface CommandOptions {
  /** What to type after each prompt. With this, the command runs on a terminal. */
  readonly answers?: Readonly<Record<string, string>>
  /** Gets the output so far. Returning true kills the command. */
  readonly killWhen?: (output: string) => boolean
}

/** How a command ended. */
export interface CommandResult {
  /** Null if it was killed. */
  readonly code: number | null
  readonly stdout: string
  /** Both stdout and stderr. */
  readonly output: string
}

export interface Workstation extends Disposable {
  readonly home: string
  /** Runs a shell command in the checkout, and logs it to workstation.log. */
  run(command: string, options?: CommandOptions): Promise<CommandResult>
}

const PROJECT = resolve(import.meta.dirname, '../..')

/** A bind mount of a file would vanish when a package on this machine replaces that file. */
const NETWORK = `
  mount -t overlay -o lowerdir=etc:/etc overlay /etc
  ip link set lo up && ip address add ${WEB_SERVER}/32 dev lo
  ip link show lan >/dev/null 2>&1 || ip tuntap add lan mode tap
  ip address add ${GATEWAY}/24 dev lan && ip link set lan up
  setpriv --pdeathsig KILL busybox httpd -f -p 80 -h www &
  echo ready`

/** A QEMU without a machine connects the tap device to the switch. */
const TO_SWITCH = `
  exec qemu-system-x86_64 -machine none -nodefaults -display none \
    -netdev tap,id=tap,ifname=lan,script=no,downscript=no,vnet_hdr=off \
    -netdev stream,id=switch,server=off,addr.type=unix,addr.path=../switch \
    -netdev hubport,id=a,hubid=0,netdev=tap -netdev hubport,id=b,hubid=0,netdev=switch 2>hub.log`

/** Starts a workstation that knows the nodes by name. */
export async function startWorkstation(lab: ServerLab): Promise<Workstation> {
  const home = join(lab.directory, 'home')
  for (const name of ['.ssh', 'etc', 'www']) mkdirSync(join(home, name), { recursive: true })
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(home, '.ssh/id_ed25519')])
  writeFileSync(
    join(home, 'etc/hosts'),
    lab.hosts.map((one) => `${one.address} ${one.name}\n`).join(''),
  )

  // ssh takes the home directory from here, not from HOME.
  writeFileSync(join(home, 'etc/passwd'), `root:x:0:0::${home}:/bin/sh\n`)

  const inNetwork = lab.namespace
    ? ['nsenter', `--net=${lab.namespace}`, 'unshare', '--mount', 'sh', '-ec', `${NETWORK}; wait`]
    : ['unshare', '--net', '--mount', 'sh', '-ec', NETWORK + TO_SWITCH]

  const network = spawn('setpriv', ['--pdeathsig', 'KILL', ...inNetwork], {
    cwd: home,
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  await Promise.race([once(network.stdout, 'data'), once(network, 'exit')])
  if (network.exitCode !== null) throw new Error('the workstation did not start')

  const enter = [`--target=${network.pid}`, '--net', '--mount', `--wdns=${PROJECT}`]
  const env = {
    PATH: process.env.PATH,
    HOME: home,
    KEELSON_CONFIG: join(home, 'config.yaml'),
    KEELSON_AGENT_NODE_OPTIONS: lab.accelerator === 'tcg' ? '--jitless' : '',
    NO_COLOR: '1',
  }

  const log = (text: string): void => appendFileSync(join(lab.directory, 'workstation.log'), text)

  async function run(
    command: string,
    { answers, killWhen }: CommandOptions = {},
  ): Promise<CommandResult> {
    log(`\n${new Date().toISOString()} $ ${command}\n`)
    const shell = answers
      ? ['script', '-qec', `stty cols 160; exec ${command}`, '/dev/null']
      : ['sh', '-c', `exec ${command}`]

    const child = spawn('nsenter', [...enter, 'setpriv', '--pdeathsig', 'KILL', ...shell], { env })
    const unanswered = new Map(Object.entries(answers ?? {}))
    let [stdout, output] = ['', '']
    if (!answers) child.stdin.end()

    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        log(text)
        output += text
        if (stream === child.stdout) stdout += text

        for (const [prompt, answer] of unanswered) {
          if (output.includes(prompt) && unanswered.delete(prompt)) child.stdin.write(`${answer}\n`)
        }

        if (killWhen?.(output)) child.kill('SIGKILL')
      })
    }

    const [code] = await once(child, 'close')
    return { code, stdout, output }
  }

  return { home, run, [Symbol.dispose]: () => void network.kill('SIGKILL') }
}
