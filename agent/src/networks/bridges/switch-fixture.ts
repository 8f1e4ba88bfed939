/**
 * Test fixture: a real Open vSwitch with the userspace datapath, in its own directory and network
 * namespace. The system's instance is never used.
 */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readlinkSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type CommandRunner, createLocalRunner, findTool, toolPath } from '@keelson/shared/exec'
import { systemClock } from '@keelson/shared/runtime'
import { type NodeLinks, readNodeLinks } from './host-links.ts'

type Process = ReturnType<typeof spawn>

export interface TestSwitch {
  /** Socket of its database server. */
  readonly socket: string
  /** A process among its links: they can be moved there. */
  readonly pid: number
  /** Runs ovs-vsctl against it; returns what it prints. */
  vsctl(...args: readonly string[]): string
  /** Runs `ip` among its links; returns what it prints. */
  ip(...args: readonly string[]): string
  /** Runs a tool in the switch's network namespace, as the node's agent would. */
  readonly runner: CommandRunner
  readLinks(servers: readonly string[]): Promise<NodeLinks>
  /** Starts server or daemon; returns when it answers. */
  start(which: 'server' | 'daemon', daemonWrapper?: readonly string[]): Promise<void>
  /** As `kill -9`. */
  kill(which: 'server' | 'daemon'): Promise<void>
  stop(): Promise<void>
}

/** A switch with an empty database; neither server nor daemon run yet. */
export async function createTestSwitch(): Promise<TestSwitch> {
  const server = await findTool('ovsdb-server')
  if (server === undefined) throw new Error('these tests need Debian’s openvswitch-switch')

  const directory = mkdtempSync(join(tmpdir(), 'keelson-switch-'))
  const schema = join(dirname(server), '../share/openvswitch/vswitch.ovsschema')
  const places = { OVS_RUNDIR: directory, OVS_LOGDIR: directory, OVS_DBDIR: directory }
  const env = { ...process.env, ...places, PATH: toolPath() }
  const run = (file: string, args: readonly string[]) =>
    execFileSync(file, args, { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })

  const socket = join(directory, 'db.sock')
  const sys = join(directory, 'sys')
  mkdirSync(sys)
  run('ovsdb-tool', ['create', join(directory, 'conf.db'), schema])

  // Links appear in the sysfs mounted in their namespace. The mount table starts as a copy of the
  // host's, and would keep other tests' mounted volumes in use.
  const disks = `awk '$1 ~ "^/dev/" && $2 != "/" { print $2 }' /proc/mounts`
  const script = `${disks} | xargs -r umount -l; mount -t sysfs sysfs ${sys} && ip link set lo up && exec sleep 3600`
  const node = spawn('unshare', ['--net', '--mount', 'sh', '-c', script], { env, stdio: 'ignore' })
  await until(() => readlinkSync(`/proc/${node.pid}/exe`).endsWith('sleep'))

  const inside = ['--net', `--target=${node.pid}`]
  const ip = (...args: readonly string[]) => run('nsenter', [...inside, 'ip', ...args])
  const local = createLocalRunner({ clock: systemClock })
  const runner: CommandRunner = {
    run: ({ file, args, ...rest }) =>
      local.run({ ...rest, file: 'nsenter', args: [...inside, file, ...args] }),
  }

  const running = new Map<string, Process>()

  async function kill(which: string): Promise<void> {
    const child = running.get(which)
    running.delete(which)
    if (child === undefined) return

    child.kill('SIGKILL')
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  }

  return {
    socket,
    pid: node.pid!,
    ip,
    vsctl: (...args) => run('ovs-vsctl', [`--db=unix:${socket}`, '--timeout=20', ...args]),
    runner,
    readLinks: (servers) =>
      readNodeLinks({
        links: join(`/proc/${node.pid}/root`, sys, 'class/net'),
        tables: `/proc/${node.pid}/net`,
        runner,
        servers,
        clock: systemClock,
      }),
    async start(which, daemonWrapper = []) {
      const answers = join(directory, `${which}.ctl`)
      // Left behind by one that was killed.
      rmSync(answers, { force: true })

      const control = `--unixctl=${answers}`
      const child =
        which === 'server'
          ? spawn(server, [join(directory, 'conf.db'), `--remote=punix:${socket}`, control], {
              env,
              stdio: 'ignore',
            })
          : spawn(
              'nsenter',
              [...inside, ...daemonWrapper, 'ovs-vswitchd', `unix:${socket}`, control],
              {
                env,
                stdio: 'ignore',
              },
            )

      running.set(which, child)
      await until(() => existsSync(answers))
    },
    kill,
    async stop() {
      await kill('daemon')
      await kill('server')
      node.kill('SIGKILL')
      await once(node, 'exit')
      rmSync(directory, { recursive: true, force: true })
    },
  }
}

/** Waits until it is so; what it raises counts as "not yet". */
export async function until(isSo: () => boolean): Promise<void> {
  for (let tries = 0; tries < 2_000; tries++) {
    try {
      if (isSo()) return
    } catch {
      // Not there yet.
    }

    await new Promise((resolve) => setTimeout(resolve, 10))
  }

  throw new Error('what a test waits for does not come')
}
