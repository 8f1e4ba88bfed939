/** Builds an app's spec from a file and from --set flags. */
import { resolve } from 'node:path'
import { isMap } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { parseText, readDocument } from '../../files/index.ts'
import { type Arguments, type Invocation, repeated, type Session, text } from '../../verb/index.ts'

/** Flags of the commands that write a spec. */
export const specFlags = {
  file: text('file', "YAML or JSON file with fields of the spec, or the app's manifest", {
    short: 'f',
    complete: 'file',
  }),
  set: repeated(
    'field=value',
    'set a field to a YAML value, or remove it with null; may be repeated',
    parseAssignment,
  ),
}

function parseAssignment(given: string): readonly [field: string, value: string] {
  const [, field, value = ''] = /^([^.=]+(?:\.[^.=]+)*)=(.*)$/s.exec(given) ?? []
  if (field) return [field, value]
  throw usageError(`"${given}" is not FIELD=VALUE, such as size=20Gi`)
}

/** A JSON merge patch (RFC 7386). */
function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isMap(patch)) return patch

  const merged = new Map(Object.entries(isMap(target) ? target : {}))
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) merged.delete(key)
    else merged.set(key, mergePatch(merged.get(key), value))
  }

  return Object.fromEntries(merged)
}

async function readSpecFile({ terminal }: Session, file: string, kind: string): Promise<unknown> {
  const content = await readDocument(resolve(terminal.directory, file), file)
  if (!isMap(content)) throw usageError(`${file} must be a mapping, such as "size: 20Gi"`)
  if (content.apiVersion === undefined) return content

  if (content.kind !== kind) throw usageError(`${file} has the kind ${content.kind}, not ${kind}`)
  return content.spec ?? {}
}

/** Merges the file and then each --set into a spec, as JSON. Raises INVALID_ARGUMENT. */
export async function buildSpec(
  session: Session,
  kind: string,
  currentJson: string,
  { file, set }: Invocation<Arguments, typeof specFlags>['flags'],
): Promise<string> {
  const patches = file ? [await readSpecFile(session, file, kind)] : []

  for (const [field, text] of set) {
    const value = text === '' ? '' : await parseText(text, `--set ${field}`)
    patches.push(field.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value))
  }

  return JSON.stringify(patches.reduce(mergePatch, JSON.parse(currentJson)))
}
