/**
 * The kernel module: loaded when it is not, and kept from calling a program of the host that does
 * not know our resources. Such a program would fail, and DRBD would drop the connection that is
 * about to be brought up to date.
 */
import { readFile, readlink, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, followLines, type LineStream } from '@keelson/shared/exec'
import { findHolders, ifExists } from '../pools/index.ts'
import { type LinkSpeeds, readLinkSpeeds } from './link-speeds.ts'
import { type Profile, parseAlgorithms, parseToolsVersion, profileOf } from './versions.ts'

/** The host whose kernel is controlled; tests put another machine here. */
export interface DrbdHost {
  /** What `uname -n` says: the tools look for the host under this name. */
  readonly name: string
  /**
   * Loads the module and reads what it and the tools can do. Raises FAILED_PRECONDITION when either
   * is missing or too old.
   */
  prepare(): Promise<Profile>
  /** Mounts and processes that keep a device open. */
  findHolders(devicePath: string): Promise<readonly string[]>
  readLinkSpeeds(): Promise<LinkSpeeds>
  /** Starts `drbdsetup` as a source of lines. */
  follow(args: readonly string[], onLine: (line: string) => void): Promise<LineStream>
}

/** The host this process runs on. */
export function thisHost(runner: CommandRunner): DrbdHost {
  return {
    // Somebody may rename the host while the agent runs.
    get name() {
      return hostname()
    },
    prepare: () => prepareModule(runner),
    findHolders,
    readLinkSpeeds,
    follow: (args, onLine) => followLines({ file: 'drbdsetup', args }, onLine),
  }
}

const VERSION = '/sys/module/drbd/version'
const HELPER = '/sys/module/drbd/parameters/usermode_helper'
const ALGORITHMS = ['crc32c', 'hmac(sha256)']

async function prepareModule(runner: CommandRunner): Promise<Profile> {
  const moduleVersion = (await readVersion()) ?? (await loadModule(runner))
  const { stdout } = await runner.run({ file: 'drbdadm', args: ['--version'], timeoutMs: 10_000 })
  const profile = profileOf(moduleVersion, parseToolsVersion(stdout) ?? 'unknown')
  const limits = [await keepHelperAway(), await findMissingAlgorithms()]
  const found = limits.filter((limit) => limit !== undefined)
  const abilities = { ...profile.abilities, limits: [...profile.abilities.limits, ...found] }
  return { ...profile, abilities }
}

async function readVersion(): Promise<string | undefined> {
  return (await ifExists(readFile(VERSION, 'utf8')))?.trim()
}

async function loadModule(runner: CommandRunner): Promise<string> {
  try {
    await runner.run({ file: 'modprobe', args: ['drbd'], timeoutMs: 30_000 })
  } catch (cause) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the kernel of this node has no DRBD', { cause })
  }
  const version = await readVersion()
  if (version !== undefined) return version
  throw new KeelsonError('FAILED_PRECONDITION', `DRBD is loaded, but ${VERSION} is not there`)
}

/**
 * In a mount namespace of its own, the agent keeps files that programs of the host cannot see.
 * Every module ignores a helper that does not exist, and newer ones know this word.
 */
async function keepHelperAway(): Promise<string | undefined> {
  const [own, host] = await Promise.all(
    ['self', '1'].map((pid) => readlink(`/proc/${pid}/ns/mnt`).catch(() => undefined)),
  )
  if (own === host) return undefined
  const helper = (await ifExists(readFile(HELPER, 'utf8')))?.trim()
  if (helper === 'disabled') return undefined
  return writeFile(HELPER, 'disabled').then(
    () => undefined,
    () => `DRBD calls ${helper} of the node, which does not know the volumes: connections may drop`,
  )
}

async function findMissingAlgorithms(): Promise<string | undefined> {
  const offered = parseAlgorithms((await ifExists(readFile('/proc/crypto', 'utf8'))) ?? '')
  const missing = ALGORITHMS.filter((name) => !offered.has(name))
  if (missing.length === 0) return undefined
  return `the kernel has not loaded ${missing.join(' and ')}, which replication needs`
}
