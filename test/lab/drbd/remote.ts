/**
 * The DRBD driver in this process, the kernel it controls in a guest: commands, and the files they
 * read, travel to the guest, and its events come back.
 */
import { readFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import type { Command, CommandRunner, LineStream } from '@keelson/shared/exec'
import type { DrbdNode } from '../../../agent/src/storage/drbd/index.ts'
import { profileOf } from '../../../agent/src/storage/drbd/versions.ts'
import type { LabHost } from '../index.ts'
import type { GuestShells } from './shells.ts'

/** Runs tools in the guest; configurations of `stateDirectory` are there before each run. */
export function createRemoteRunner(shells: GuestShells, stateDirectory: string): CommandRunner {
  const makeDirectory = `[ -d ${quote(stateDirectory)} ] || mkdir -p ${quote(stateDirectory)}\n`
  return {
    async run(command) {
      command.signal?.throwIfAborted()
      const startedAt = Date.now()
      const [flag, path = ''] = command.args
      const upload =
        command.file === 'drbdadm' && flag === '-c' ? makeDirectory + (await uploadOf(path)) : ''

      const line = [command.file, ...command.args].map(quote).join(' ')
      const { exitCode, stdout, stderr } = await shells.sh(`${upload}${line}`)
      if ((command.acceptExitCodes ?? [0]).includes(exitCode)) {
        return { stdout, stderr, exitCode, durationMs: Date.now() - startedAt }
      }

      throw failureOf(command, exitCode, stderr)
    },
  }
}

/** The guest as the driver sees its host. */
export function remoteHost({ address, name }: LabHost, shells: GuestShells): DrbdNode {
  return {
    name,
    async prepare() {
      const module = await shells.ok('modprobe drbd && cat /sys/module/drbd/version')
      // As for an agent in a container: the driver cannot maintain the node's /run/drbd.
      await shells.ok('printf disabled >/sys/module/drbd/parameters/usermode_helper')
      const tools = await shells.ok('drbdadm --version | sed -n s/^DRBDADM_VERSION=//p')
      return profileOf(module, tools)
    },
    async findHolders(devicePath) {
      const { stdout } = await shells.sh(`find /proc/[0-9]*/fd -lname ${quote(devicePath)}`)
      return [...stdout.matchAll(/^\/proc\/(\d+)/gm)].map(([, pid]) => `open by process ${pid}`)
    },
    // A virtio link reports no speed. This one makes the kernel check the resync options.
    readLinkSpeeds: async () => new Map([[address, 10_000]]),
    follow: (args, onLine) => followRemotely(shells, args, onLine),
  }
}

async function followRemotely(
  shells: GuestShells,
  args: readonly string[],
  onLine: (line: string) => void,
): Promise<LineStream> {
  const ended = Promise.withResolvers<KeelsonError>()
  let rest = ''

  const onData = (data: string) => {
    const lines = (rest + data).split('\n')
    rest = lines.pop() ?? ''
    lines.forEach(onLine)
  }

  const onEnd = () => ended.resolve(new KeelsonError('UNAVAILABLE', 'drbdsetup has ended'))
  const stop = await shells.follow(`drbdsetup ${args.join(' ')}`, onData, onEnd)
  return { ended: ended.promise, stop }
}

/** Writes one configuration and its includes only: other volumes' files may be in use. */
async function uploadOf(path: string): Promise<string> {
  const text = await readFile(path, 'utf8')
  const includes = text.match(/(?<=^include ").*(?=";$)/gm) ?? []
  const others = await Promise.all(includes.map(uploadOf))
  return `${others.join('')}printf %s ${quote(text)} >${quote(path)}\n`
}

function failureOf(command: Command, exitCode: number, stderr: string): KeelsonError {
  const line = `command: ${[command.file, ...command.args].join(' ')}`
  const details = [line, ...stderr.split('\n').filter((text) => text !== '')]
  const message = `${command.file} exited with ${exitCode}`
  return new KeelsonError(command.failureCode ?? 'UNKNOWN', message, { details })
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
