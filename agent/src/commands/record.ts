/**
 * `keelson-agent record-fixture`: records this node's hardware as a directory that can be shared.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { defineProgram, helpOf, parseFlags } from '@keelson/shared/flags'
import { systemClock } from '@keelson/shared/runtime'
import { recordNode } from '../hardware/recording/index.ts'

function program() {
  return defineProgram({
    name: 'keelson-agent record-fixture',
    summary:
      'Records the files and tool output that "keelson-agent inventory" reads into an empty DIR.',
    usages: ['DIR [flags]'],
    notes: '"keelson-agent inventory --sysroot DIR" then reproduces the report on any computer.',
  })
    .option(
      '--redact',
      'replace serial numbers, MAC and IP addresses, UUIDs and hostnames with consistent placeholders of the same length',
    )
    .option('--sysroot <DIR>', 'read a recorded directory tree instead of this host', '/')
}

/** Runs the command. Raises INVALID_ARGUMENT for wrong usage. */
export async function runRecordCommand(
  args: readonly string[],
  stdout: (text: string) => void,
): Promise<void> {
  const { help, directory, isRedacted, sysroot } = parseArguments(args)
  if (help) return stdout(helpOf(program()))

  const runner = sysroot === '/' ? createLocalRunner() : undefined
  const options = { sysroot, runner, clock: systemClock, directory, isRedacted }
  const count = await recordNode(options)
  stdout(`${count} files; look at them with: keelson-agent inventory --sysroot ${directory}\n`)
}

function parseArguments(args: readonly string[]) {
  const { positionals, values } = parseFlags(program(), args)
  const [directory = '', unexpected] = positionals
  if (unexpected !== undefined) throw usage(`unexpected "${unexpected}"`)
  if (directory === '' && !values.help) throw usage('name the directory to write to')
  return {
    directory,
    help: values.help,
    isRedacted: values.redact === true,
    sysroot: values.sysroot,
  }
}

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
