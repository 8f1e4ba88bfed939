/**
 * Loads the DRBD kernel module and keeps it from calling a usermode helper that does not know
 * Keelson's resources. That helper would fail, and DRBD would drop the connection before a resync.
 */
import { readFile, readlink, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, findTool, followLines, type LineStream } from '@keelson/shared/exec'
import { createTableKeeper, type TableKeeper } from '../../nftables/index.ts'
import { findHolders, ifExists } from '../pools/index.ts'
import { type LinkSpeeds, readLinkSpeeds } from './link-speeds.ts'
import { type DrbdProfile, parseAlgorithms, parseToolsVersion, profileOf } from './versions.ts'

/** The node whose kernel is controlled; tests substitute another one. */
export interface DrbdNode {
  /** The output of `uname -n`, by which the DRBD tools identify the node. */
  readonly name: string
  /**
   * Loads the module and detects the features of module and tools. Throws FAILED_PRECONDITION if
   * either is missing or too old.
   */
  prepare(): Promise<DrbdProfile>
  /** The table of `connection-gate.ts`, if the prepared module runs no handlers. */
  findGateTable?(): Promise<TableKeeper | undefined>
  /** Mounts and processes that keep a device open. */
  findHolders(devicePath: string): Promise<readonly string[]>
  readLinkSpeeds(): Promise<LinkSpeeds>
  /** Starts `drbdsetup` and streams its output line by line. */
  follow(args: readonly string[], onLine: (line: string) => void): Promise<LineStream>
}

/**
 * Gives the DRBD driver access to the real host: its name, kernel module, links and DRBD events.
 */
export function thisNode(runner: CommandRunner): DrbdNode {
  return {
    // The hostname may change while the agent runs.
    get name() {
      return hostname()
    },
    prepare: () => prepareModule(runner),
    findGateTable: () => findGateTable(runner),
    findHolders,
    readLinkSpeeds,
    follow: (args, onLine) => followLines({ file: 'drbdsetup', args }, onLine),
  }
}

const VERSION_PATH = '/sys/module/drbd/version'
const HELPER_PARAMETER_PATH = '/sys/module/drbd/parameters/usermode_helper'
const ALGORITHMS = ['crc32c', 'hmac(sha256)']

/**
 * Loads the DRBD module if needed, and returns the features of the module and its tools. Problems
 * with the node's setup are added to `limits`, the warnings for the administrator.
 */
async function prepareModule(runner: CommandRunner): Promise<DrbdProfile> {
  const moduleVersion = (await readVersion()) ?? (await loadModule(runner))
  const { stdout } = await runner.run({ file: 'drbdadm', args: ['--version'], timeoutMs: 10_000 })
  const profile = profileOf(moduleVersion, parseToolsVersion(stdout) ?? 'unknown')

  const findings = [
    await disableUsermodeHelper(),
    await findMissingGate(),
    await findMissingAlgorithms(),
  ]

  const hostLimits = findings.filter((limit) => limit !== undefined)
  const abilities = { ...profile.abilities, limits: [...profile.abilities.limits, ...hostLimits] }
  return { ...profile, abilities }
}

async function readVersion(): Promise<string | undefined> {
  return (await ifExists(readFile(VERSION_PATH, 'utf8')))?.trim()
}

/** Loads the DRBD kernel module, and returns its version. */
async function loadModule(runner: CommandRunner): Promise<string> {
  try {
    await runner.run({ file: 'modprobe', args: ['drbd'], timeoutMs: 30_000 })
  } catch (cause) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the kernel of this node has no DRBD', { cause })
  }

  const version = await readVersion()
  if (version !== undefined) return version
  throw new KeelsonError('FAILED_PRECONDITION', `DRBD is loaded, but ${VERSION_PATH} is not there`)
}

/**
 * Disables DRBD's usermode helper if the agent has its own mount namespace. The kernel runs the
 * helper in the host's namespace, where it would not find the agent's configuration files, and its
 * failure would drop connections. Returns a warning if the helper cannot be disabled.
 */
async function disableUsermodeHelper(): Promise<string | undefined> {
  const [agentNamespace, hostNamespace] = await Promise.all(
    ['self', '1'].map((pid) => readlink(`/proc/${pid}/ns/mnt`).catch(() => undefined)),
  )
  if (agentNamespace === hostNamespace) return undefined

  const helper = await readHelper()
  if (helper === 'disabled') return undefined
  // Newer modules recognize `disabled`. Older ones take it for a missing program, and ignore that.
  return writeFile(HELPER_PARAMETER_PATH, 'disabled').then(
    () => undefined,
    () => `DRBD calls ${helper} of the node, which does not know the volumes: connections may drop`,
  )
}

async function readHelper(): Promise<string | undefined> {
  return (await ifExists(readFile(HELPER_PARAMETER_PATH, 'utf8')))?.trim()
}

async function findMissingGate(): Promise<string | undefined> {
  if ((await readHelper()) !== 'disabled' || (await findTool('nft'))) return undefined
  return 'DRBD runs no handlers and nft is missing: a replica can miss writes while the agent is down'
}

async function findGateTable(runner: CommandRunner): Promise<TableKeeper | undefined> {
  const table = createTableKeeper(runner, 'keelson-drbd')
  if ((await readHelper()) === 'disabled') return table

  // Nobody would open a gate that an agent in a container has left.
  await table.remove()
  return undefined
}

/** Returns a warning if the kernel lacks a hash algorithm that replication needs. */
async function findMissingAlgorithms(): Promise<string | undefined> {
  const available = parseAlgorithms((await ifExists(readFile('/proc/crypto', 'utf8'))) ?? '')
  const missing = ALGORITHMS.filter((name) => !available.has(name))
  if (missing.length === 0) return undefined
  return `the kernel has not loaded ${missing.join(' and ')}, which replication needs`
}
