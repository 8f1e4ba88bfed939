/** Reads a VM spec from a file, in the API's JSON format or as YAML. */
import { resolve } from 'node:path'
import { VirtualMachineSpec } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { readDocument } from '../../files/index.ts'

/** What a file says. */
export interface SpecFile {
  readonly spec: VirtualMachineSpec
  /** The version it was read at, if it is what `vm show` printed; else 0. */
  readonly resourceVersion: bigint
}

/**
 * Reads a spec, or a whole VM as printed by `vm show`. Throws INVALID_ARGUMENT for anything else,
 * naming the first unknown field.
 */
export async function readSpec(directory: string, file: string): Promise<SpecFile> {
  // It reads the whole contract, which other verbs need not wait for.
  const fields = await import('@keelson/shared/fields')
  const whole = await readDocument(resolve(directory, file), file, fields.unquoted)
  const vm = partOf(whole, 'virtualMachine')
  const written = vm === undefined ? whole : partOf(vm, 'spec')

  const message = 'keelson.v1.VirtualMachineSpec'
  const resolved = fields.resolveUnquoted(message, written)
  const document = fields.withPlainSizes(message, resolved)
  const problem =
    fields.findMissingUnit(message, resolved) ?? fields.findFieldProblem(message, document)
  if (problem !== undefined) throw usageError(`${file} is not a valid VM spec: ${problem}`)

  const spec = VirtualMachineSpec.fromJSON(fields.expandEnumNames(message, document))

  const version = partOf(partOf(vm, 'meta'), 'resourceVersion')

  // An editor may have taken the quotes away.
  const isVersion = /^\d+$/.test(String(version))
  return { spec, resourceVersion: isVersion ? BigInt(String(version)) : 0n }
}

function partOf(value: unknown, key: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined
  return (value as Record<string, unknown>)[key]
}
