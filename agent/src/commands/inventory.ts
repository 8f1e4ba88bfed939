/** `keelson-agent inventory`: prints the hardware report of this node or of a recording. */
import { hostname } from 'node:os'
import { hardwareInventoryToJson } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import { defineProgram, helpOf, parseFlags, repeated } from '@keelson/shared/flags'
import { SECTION_NAMES, type SectionName } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { stringify } from 'yaml'
import { collectInventory } from '../hardware/index.ts'
import { formatInventory } from './inventory-table.ts'

function program() {
  return defineProgram({
    name: 'keelson-agent inventory',
    summary: "Prints this node's hardware inventory. No coordinator is needed.",
    usages: ['[flags]'],
  })
    .option(
      '-o, --output <FORMAT>',
      'table, json (proto3 JSON of HardwareInventory) or yaml',
      'table',
    )
    .option('--sysroot <DIR>', 'read a recorded directory tree instead of this host', '/')
    .option(
      '--section <NAME>',
      `print only this section; may be repeated: ${SECTION_NAMES.join(' ')}`,
      repeated,
    )
}

const OUTPUTS = ['table', 'json', 'yaml'] as const

interface Arguments {
  readonly output: (typeof OUTPUTS)[number]
  readonly sysroot: string
  readonly sections: readonly SectionName[]
  readonly help: boolean
}

/** Runs the command. Raises INVALID_ARGUMENT for wrong usage. */
export async function runInventoryCommand(
  args: readonly string[],
  stdout: (text: string) => void,
): Promise<void> {
  const { output, sysroot, sections, help } = parseArguments(args)
  if (help) return stdout(helpOf(program()))

  const live = sysroot === '/'
  const inventory = await collectInventory({
    sysroot,
    sections,
    clock: systemClock,
    node: live ? hostname() : 'recorded',
    ...(live && { runner: createLocalRunner() }),
  })
  if (output === 'table') {
    stdout(formatInventory(inventory))
  } else if (output === 'json') {
    stdout(`${JSON.stringify(hardwareInventoryToJson(inventory), null, 2)}\n`)
  } else {
    stdout(stringify(hardwareInventoryToJson(inventory)))
  }
}

function parseArguments(args: readonly string[]): Arguments {
  const { positionals, values } = parseFlags(program(), args)
  if (positionals.length > 0) throw usage(`unexpected "${positionals[0]}"`)

  const output = OUTPUTS.find((known) => known === values.output)
  if (output === undefined) {
    throw usage(`unknown output "${values.output}", choose ${OUTPUTS.join(', ')}`)
  }

  const sections = (values.section ?? []).map((name) => {
    const known = SECTION_NAMES.find((candidate) => candidate === name)
    if (known === undefined) {
      throw usage(`unknown section "${name}", choose ${SECTION_NAMES.join(', ')}`)
    }

    return known
  })

  return {
    output,
    sysroot: values.sysroot,
    sections: sections.length === 0 ? SECTION_NAMES : [...new Set(sections)],
    help: values.help === true,
  }
}

function usage(message: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', message)
}
