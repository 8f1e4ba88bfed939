/**
 * `keelson-agent record-fixture`: records this node's hardware as a directory that can be shared.
 */
import { parseArgs } from 'node:util'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { systemClock } from '@keelson/shared/runtime'
import { recordNode } from '../hardware/recording/index.ts'

const USAGE = `usage: keelson-agent record-fixture DIR [--redact] [--sysroot DIR]
Records the files and tool output that "keelson-agent inventory" reads into DIR, which must be
empty. "keelson-agent inventory --sysroot DIR" then reproduces the report on any computer.
  --redact        replace serial numbers, MAC and IP addresses, UUIDs and hostnames with
                  consistent placeholders of the same length
  --sysroot DIR   read a recorded directory tree instead of this host
`

/** Runs the command; returns its exit code: 0, 1 for a failure, 2 for wrong usage. */
export async function runRecordCommand(
  args: string[],
  stdout: (text: string) => void,
  stderr: (text: string) => void = (text) => process.stderr.write(text),
): Promise<number> {
  try {
    const { help, directory, isRedacted, sysroot } = parseArguments(args)
    if (help) {
      stdout(USAGE)
      return 0
    }

    const runner = sysroot === '/' ? createLocalRunner() : undefined
    const options = { sysroot, runner, clock: systemClock, directory, isRedacted }
    const count = await recordNode(options)
    stdout(`${count} files; look at them with: keelson-agent inventory --sysroot ${directory}\n`)
    return 0
  } catch (error) {
    stderr(`error: ${errorChain(error)}\n`)
    return isCode(error, 'INVALID_ARGUMENT') ? 2 : 1
  }
}

function parseArguments(args: string[]) {
  const { positionals, values } = parse(args)
  const [directory = '', unexpected] = positionals
  if (unexpected !== undefined) throw usage(`unexpected "${unexpected}"`)
  if (directory === '' && !values.help) throw usage('name the directory to write to')
  return { directory, help: values.help, isRedacted: values.redact, sysroot: values.sysroot }
}

function parse(args: string[]) {
  try {
    return parseArgs({
      args,
      allowPositionals: true,
      options: {
        redact: { type: 'boolean', default: false },
        sysroot: { type: 'string', default: '/' },
        help: { type: 'boolean', short: 'h', default: false },
      },
    })
  } catch (error) {
    throw usage(error instanceof Error ? error.message : String(error))
  }
}

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
