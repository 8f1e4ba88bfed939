/**
 * Manages the node's OVN daemons: both databases, ovn-northd and ovn-controller. They outlive the
 * agent, which finds them again by their PID files. The databases can be rebuilt from the desired
 * state.
 */
import { access, mkdir, readFile, readlink, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type CommandRunner, findTool, requireTool } from '@keelson/shared/exec'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { connect } from '../ovsdb/index.ts'
import { chassisOf } from './chassis.ts'

/** Where the daemons are, and whom they serve. */
export interface DaemonOptions {
  /** This node's name. */
  readonly node: string
  /** Databases; only there while there are networks. */
  readonly stateDirectory: string
  /** Sockets and pid files. */
  readonly runDirectory: string
  /** Socket of the node's Open vSwitch database. */
  readonly switchSocket: string
  readonly runner: CommandRunner
  readonly clock: Clock
}

/** A node's OVN daemons. */
export interface Daemons {
  /** Whether all programs are installed. */
  areInstalled(): Promise<boolean>
  /** Whether they were started once, and not removed since. */
  areThere(): Promise<boolean>
  /** Starts those that do not run; true if there was one. */
  start(signal: AbortSignal): Promise<boolean>
  /** Ends them; their databases go, too. */
  remove(): Promise<void>
}

interface Daemon {
  readonly name: string
  readonly program: string
  readonly args: readonly string[]
}

const START_MS = 30_000
/** A daemon that has not exited by then is killed. */
const END_MS = 10_000
const POLL_MS = 20

/** Manages the node's OVN daemons, without starting them yet. */
export function createDaemons(options: DaemonOptions): Daemons {
  const { clock, node, runDirectory, runner, stateDirectory, switchSocket } = options
  const inRun = (name: string) => join(runDirectory, name)
  const fileOf = (database: string) => join(stateDirectory, `${database}.db`)
  const server = (name: string): Daemon => ({
    name,
    program: 'ovsdb-server',
    args: [fileOf(name), `--remote=punix:${inRun(`${name}.sock`)}`],
  })

  const northd: Daemon = {
    name: 'northd',
    program: 'ovn-northd',
    args: [`--ovnnb-db=unix:${inRun('nb.sock')}`, `--ovnsb-db=unix:${inRun('sb.sock')}`],
  }

  const controller: Daemon = {
    name: 'controller',
    program: 'ovn-controller',
    args: ['-n', chassisOf(node), `unix:${switchSocket}`],
  }

  const daemons: readonly Daemon[] = [server('nb'), server('sb'), northd, controller]

  /** Undefined if it does not run; its number may be that of another process by now. */
  async function pidOf({ name }: Daemon): Promise<number | undefined> {
    const file = inRun(`${name}.pid`)
    const pid = Number(await textOf(file))
    const line = pid > 0 ? await textOf(`/proc/${pid}/cmdline`) : ''
    return line.split('\0').includes(`--pidfile=${file}`) ? pid : undefined
  }

  /** Whether its program has been replaced since it started, as upgrades do. */
  const isOutdated = (pid: number) =>
    readlink(`/proc/${pid}/exe`).then(
      (path) => path.endsWith(' (deleted)'),
      () => false,
    )

  /** Makes a database if there is none that these programs can use. */
  async function prepare(name: string, signal: AbortSignal): Promise<void> {
    const tool = (...args: string[]) =>
      runner.run({ file: 'ovsdb-tool', args, timeoutMs: START_MS, signal })

    const file = fileOf(name)
    const schema = join(
      dirname(await requireTool('ovn-northd')),
      '../share/ovn',
      `ovn-${name}.ovsschema`,
    )

    try {
      const { stdout } = await tool('needs-conversion', file, schema)
      if (stdout.trim() === 'yes') await tool('convert', file, schema)
    } catch {
      signal.throwIfAborted()
      await rm(file, { force: true })
      await tool('create', file, schema)
    }
  }

  async function start(daemon: Daemon, signal: AbortSignal): Promise<boolean> {
    const running = await pidOf(daemon)
    if (running !== undefined && !(await isOutdated(running))) return false

    // The controller leaves everything as it is for the next one.
    await end(daemon, daemon === controller ? ['--restart'] : [])

    const { args, name, program } = daemon
    if (program === 'ovsdb-server') await prepare(name, signal)

    const ways = ['--detach', '--no-chdir', '-vconsole:off', '-vsyslog:warn']

    // The controller finds the sockets of bridges beside that of their database.
    const switchDirectory = daemon === controller ? dirname(switchSocket) : runDirectory
    await runner.run({
      file: program,
      args: [...args, `--pidfile=${inRun(`${name}.pid`)}`, ...ways],
      env: { OVN_RUNDIR: runDirectory, OVS_RUNDIR: switchDirectory },
      timeoutMs: START_MS,
      signal,
    })

    return true
  }

  async function end(daemon: Daemon, how: readonly string[] = []): Promise<void> {
    const asked = await pidOf(daemon)
    if (asked === undefined) return

    const ignore = () => undefined
    const path = inRun(`${daemon.program}.${asked}.ctl`)
    await connect({ path, clock, onNotice: ignore, onEnd: ignore })
      .then((connection) => connection.call('exit', how).finally(connection.close))
      .catch(ignore)

    for (let waitedMs = 0; (await pidOf(daemon)) === asked; waitedMs += POLL_MS) {
      if (waitedMs >= END_MS) process.kill(asked, 'SIGKILL')

      await sleep(clock, POLL_MS)
    }
  }

  return {
    async areInstalled() {
      const programs = [...daemons.map(({ program }) => program), 'ovsdb-tool']
      return !(await Promise.all(programs.map(findTool))).includes(undefined)
    },
    areThere: () =>
      access(fileOf('nb')).then(
        () => true,
        () => false,
      ),
    async start(signal) {
      for (const directory of [stateDirectory, runDirectory]) {
        await mkdir(directory, { recursive: true, mode: 0o700 })
      }

      const started: boolean[] = []
      for (const daemon of daemons) started.push(await start(daemon, signal))
      return started.includes(true)
    },
    async remove() {
      // The controller tidies up in Open vSwitch, with the help of its database.
      for (const daemon of daemons.toReversed()) await end(daemon)

      for (const directory of [runDirectory, stateDirectory]) {
        await rm(directory, { recursive: true, force: true })
      }
    },
  }
}

async function textOf(file: string): Promise<string> {
  return readFile(file, 'utf8').catch(() => '')
}
