/** The descriptors of the public API with their comments, which shared/src/gen leaves out. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { type AnyDesc, createFileRegistry, type DescFile, fromBinary } from '@bufbuild/protobuf'
import {
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
} from '@bufbuild/protobuf/wkt'
import { ROOT } from '../markdown.ts'
import { escapeText } from './page.ts'

/** The package keelson.v1. */
export interface Api {
  readonly files: readonly DescFile[]
  /** The comment above a declaration, as Markdown. */
  commentOf(declaration: AnyDesc): string
}

/** Compiles proto/ with buf. */
export function loadApi(): Api {
  const bytes = execFileSync(
    join(ROOT, 'node_modules/.bin/buf'),
    ['build', '--as-file-descriptor-set', '--path', 'keelson/v1', '-o', '-'],
    { cwd: join(ROOT, 'proto'), maxBuffer: 2 ** 26 },
  )
  const files = [...createFileRegistry(fromBinary(FileDescriptorSetSchema, bytes)).files]
    .filter(({ proto }) => proto.package === 'keelson.v1')
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  const comments = new Map<unknown, string>()
  for (const { proto } of files)
    for (const { leadingComments, path } of proto.sourceCodeInfo?.location ?? [])
      if (leadingComments) comments.set(declarationAt(proto, path), leadingComments)
  return { files, commentOf: ({ proto }) => escapeText(comments.get(proto) ?? '') }
}

/** Follows a source location's path, which alternates field numbers and list indexes. */
function declarationAt(file: FileDescriptorProto, path: readonly number[]): unknown {
  let declaration: unknown = file
  let { fields } = FileDescriptorProtoSchema
  for (let at = 0; at < path.length; at += 2) {
    const field = fields.find(({ number }) => number === path[at])
    if (field?.fieldKind !== 'list' || !field.message) return undefined
    declaration = (declaration as Record<string, unknown[]>)[field.localName]![path[at + 1]!]
    fields = field.message.fields
  }
  return declaration
}
