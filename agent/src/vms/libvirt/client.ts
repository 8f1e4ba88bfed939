/**
 * A libvirt client built on virsh, so a hung call can be killed and no native library is linked.
 */
import { mkdir, unlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { KeelsonError } from '@keelson/shared/errors'
import { followLines, type LineStream } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import {
  type DomainPowerState,
  type ObservedDomain,
  parseDomain,
  parsePowerState,
  readAddresses,
  readMachineTypes,
  readStats,
  readVirtualization,
} from './domain-state.ts'
import { openVirsh } from './virsh.ts'

/** A node's libvirt daemon. Each call throws UNAVAILABLE if it does not respond. */
export interface Libvirt {
  /** The virtualization type; throws if no QEMU supports Keelson's VMs. */
  virtualization(signal: AbortSignal): Promise<'kvm' | 'qemu'>
  /** The Q35 machine types, with the default first. */
  machineTypes(signal: AbortSignal): Promise<readonly string[]>
  /** The power state of every VM, including unmanaged ones, by name. */
  states(signal: AbortSignal): Promise<ReadonlyMap<string, DomainPowerState>>
  /** Inspects one VM; undefined if there is none with this name. */
  inspect(name: string, signal: AbortSignal): Promise<ObservedDomain | undefined>
  /** Addresses by MAC address, from the guest agent; none if it does not answer. */
  addresses(name: string, signal: AbortSignal): Promise<ReadonlyMap<string, readonly string[]>>
  /** Requests a graceful shutdown, which the guest may ignore. Never throws. */
  requestShutdown(name: string, signal: AbortSignal): Promise<void>
  /** Runs a virsh command, and throws libvirt's error if it fails. */
  call(signal: AbortSignal, ...args: readonly string[]): Promise<void>
  /** Returns the output of a command. `xml` is passed as its --file. */
  query(signal: AbortSignal, command: readonly string[], xml?: string): Promise<string>
  /** Runs `virsh COMMAND FILE OPTIONS`, with `xml` in a temporary file. */
  callWithXml(
    signal: AbortSignal,
    xml: string,
    command: readonly string[],
    options?: readonly string[],
  ): Promise<void>
  /**
   * Migrates a running VM to the libvirt behind a local socket. The VM ends up paused on the target
   * and gone from the source; after an error it may be on either. Unless `isLive`, it is paused
   * during the transfer. `transport` has the `virsh migrate` options for the memory transfer.
   */
  migrate(
    name: string,
    socket: string,
    transport: readonly string[],
    isLive: boolean,
    signal: AbortSignal,
  ): Promise<void>
  /**
   * The memory transfer's progress; undefined if the VM is not migrating. Also raises the maximum
   * downtime of a migration that does not converge.
   */
  migrationProgress(name: string, signal: AbortSignal): Promise<MigrationJobProgress | undefined>
  /** Aborts the VM's outgoing migration. */
  abortMigration(name: string): Promise<void>
  /** Calls back with the VM's name for each libvirt event. */
  watchEvents(onEvent: (name: string) => void): Promise<LineStream>
  /** Ends the idle virsh processes. */
  close(): void
}

/** The memory transfer progress of a live migration. */
export interface MigrationJobProgress {
  readonly doneBytes: number
  readonly totalBytes: number
}

const TIMEOUT_MS = 60_000
const MIGRATION_TIMEOUT_MS = 24 * 3_600_000
const MIGRATION_FLAGS = [
  '--p2p',
  '--suspend',
  '--persistent',
  '--undefinesource',
  '--abort-on-error',
]

/** Auto-converge throttles a guest that dirties memory faster than the network can carry it. */
const LIVE_FLAGS = ['--live', '--auto-converge']
/**
 * The maximum downtime at switchover. A migration that has not converged after `rounds` memory
 * iterations gets `laterMs`, which is QEMU's default.
 */
const DOWNTIME = { firstMs: 100, rounds: 5, laterMs: 300 }
const setDowntimeCommand = (name: string, ms: number) => [
  'migrate-setmaxdowntime',
  name,
  String(ms),
]

/** For calls that depend on the guest agent or on QEMU, either of which can hang. */
const GUEST_TIMEOUT_MS = 5_000

/**
 * Creates a virsh-based client for the libvirt daemon at `uri`. `directory` holds the temporary XML
 * files that are passed to virsh.
 */
export function openLibvirt(uri: string, directory: string, clock: Clock): Libvirt {
  const { close, run } = openVirsh(uri, clock)
  let fileCount = 0
  const virsh = (
    signal: AbortSignal | undefined,
    args: readonly string[],
    timeoutMs = TIMEOUT_MS,
  ) => run([args], timeoutMs, signal)

  /**
   * Runs a virsh command that needs an answer from QEMU. Returns an empty string on a timeout,
   * because QEMU can hang on a disk whose I/O is suspended.
   */
  const askQemu = (signal: AbortSignal, args: readonly string[]): Promise<string> =>
    virsh(signal, args, GUEST_TIMEOUT_MS).catch((error: KeelsonError) => {
      if (error.code !== 'DEADLINE_EXCEEDED') throw error
      return ''
    })

  async function withFile(xml: string, use: (file: string) => Promise<string>): Promise<string> {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const file = join(directory, `${fileCount++}.xml`)
    await writeFile(file, xml, { mode: 0o600 })
    return use(file).finally(() => unlink(file))
  }

  /**
   * Reads a domain's power state, its live and persistent XML and its disk sizes. For a paused
   * domain, also finds out whether a disk error or a KVM internal error is the cause.
   */
  async function inspectDomain(name: string, signal: AbortSignal): Promise<ObservedDomain> {
    const commands = [
      ['domstats', '--raw', '--state', name],
      ['dumpxml', name],
      ['dumpxml', '--inactive', name],
    ]

    const text = await run(commands, TIMEOUT_MS, signal)

    // The three outputs arrive as one text. Split it at the start of each XML document.
    const [stateOutput = '', liveXml = '', definedXml = ''] = text.split(/^(?=<domain )/m)
    const statsOf = (output: string) => readStats(output).get(name) ?? new Map()
    const power = parsePowerState(statsOf(stateOutput))
    const pausedBy = power.is === 'Paused' ? power.by : undefined

    // Skip the disk sizes if libvirt itself paused the VM, as in an incoming migration. If the
    // source node is unreachable, libvirt would block this query for 30 s.
    const diskStats =
      pausedBy === 'Libvirt'
        ? ''
        : await askQemu(signal, ['domstats', '--raw', '--nowait', '--block', name])

    const errors = pausedBy === 'Disk' ? await askQemu(signal, ['domblkerror', name]) : ''
    const observed = parseDomain(
      new Map([...statsOf(stateOutput), ...statsOf(diskStats)]),
      liveXml,
      definedXml,
      errors,
    )

    // libvirt reports a KVM internal error as a pause with reason 0 ("unknown"). Only in that case
    // is QEMU asked for the real reason.
    if (pausedBy !== 'Libvirt' || statsOf(stateOutput).get('state.reason') !== '0') return observed

    const status = await askQemu(signal, [
      'qemu-monitor-command',
      name,
      '{"execute":"query-status"}',
    ])

    return status.includes('"internal-error"')
      ? { ...observed, power: { is: 'Paused', by: 'Kvm' } }
      : observed
  }

  return {
    close,
    async virtualization(signal) {
      const text = await virsh(signal, ['domcapabilities', '--machine', 'q35'])
      return readVirtualization(text)
    },
    machineTypes: async (signal) => readMachineTypes(await virsh(signal, ['capabilities'])),
    async states(signal) {
      const statsByName = readStats(await virsh(signal, ['domstats', '--raw', '--state']))
      return new Map([...statsByName].map(([name, stats]) => [name, parsePowerState(stats)]))
    },
    inspect: (name, signal) =>
      inspectDomain(name, signal).catch((error: KeelsonError) => {
        if (error.code !== 'NOT_FOUND') throw error
        return undefined
      }),
    async addresses(name, signal) {
      const args = ['guestinfo', name, '--interface']
      return readAddresses(await virsh(signal, args, GUEST_TIMEOUT_MS).catch(() => ''))
    },
    async requestShutdown(name, signal) {
      await virsh(signal, ['shutdown', name], GUEST_TIMEOUT_MS).catch(() => undefined)
    },
    async call(signal, ...args) {
      await virsh(signal, args)
    },
    async callWithXml(signal, xml, command, options = []) {
      await withFile(xml, (file) => virsh(signal, [...command, file, ...options]))
    },
    query: (signal, command, xml) =>
      xml === undefined
        ? virsh(signal, command)
        : withFile(xml, (file) => virsh(signal, [...command, '--file', file])),
    async migrate(name, socket, transport, isLive, signal) {
      const targetUri = `qemu+unix:///system?socket=${encodeURIComponent(socket)}`
      const migrate = [
        'migrate',
        name,
        targetUri,
        ...MIGRATION_FLAGS,
        ...transport,
        ...(isLive ? LIVE_FLAGS : []),
      ]

      await run([setDowntimeCommand(name, DOWNTIME.firstMs), migrate], MIGRATION_TIMEOUT_MS, signal)
    },
    async migrationProgress(name, signal) {
      const text = await virsh(signal, ['domjobinfo', name, '--rawstats'], GUEST_TIMEOUT_MS)
      const numberOf = (key: string) => Number(new RegExp(`\\b${key}: (\\d+)`).exec(text)?.[1])
      const totalBytes = numberOf('memory_total')
      const remainingBytes = numberOf('memory_remaining')

      // A migration that has not converged after several passes over memory gets a longer downtime.
      if (numberOf('memory_iteration') >= DOWNTIME.rounds) {
        await virsh(signal, setDowntimeCommand(name, DOWNTIME.laterMs), GUEST_TIMEOUT_MS)
      }

      return totalBytes > 0 ? { totalBytes, doneBytes: totalBytes - remainingBytes } : undefined
    },
    async abortMigration(name) {
      await virsh(undefined, ['domjobabort', name])
    },
    watchEvents: (onEvent) =>
      followLines(
        { file: 'virsh', args: ['-q', '-c', uri, 'event', '--all', '--loop'] },
        (line) => {
          const name = / for domain '?([^':\s]+)/.exec(line)?.[1]
          if (name !== undefined) onEvent(name)
        },
      ),
  }
}
